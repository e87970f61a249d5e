import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { descendantsOf } from './descendants.js'
import type { LockstepOptions } from './lockstep.js'

/** Any piece of a canary of this length counts: an echo may be cut, a line wrapped. */
const PIECE = 8

/** A secret as it may be written. Encodings whose ends depend on their neighbours are looked for without those. */
const formsOf = (secret: string): string[] => {
  const bytes = Buffer.from(secret)
  const hex = bytes.toString('hex')
  const encoded = (each: (code: number) => string) => [...bytes].map(each).join('')
  const twoDigits = (code: number) => code.toString(16).padStart(2, '0')
  const base64 = [0, 1, 2].map((offset) =>
    Buffer.concat([Buffer.alloc(offset), bytes])
      .toString('base64')
      .replace(/=+$/, '')
      .slice(Math.ceil((offset * 4) / 3), -1),
  )
  return [
    secret,
    [...secret].reverse().join(''),
    ...base64,
    ...base64.map((text) => text.replaceAll('+', '-').replaceAll('/', '_')),
    hex,
    hex.toUpperCase(),
    encoded((code) => `${twoDigits(code)} `).trimEnd(),
    encodeURIComponent(secret),
    encoded((code) => `%${twoDigits(code)}`),
    encoded((code) => `%${twoDigits(code).toUpperCase()}`),
    encoded((code) => `\\u00${twoDigits(code)}`),
    JSON.stringify(secret).slice(1, -1),
    [...secret].join('\0'),
  ]
}

/**
 * Finds secrets in any text: as they are, in other encodings, split by line ends, terminal sequences and control
 * characters, and in pieces.
 * @returns the forms that were found; empty where all is well
 */
export const canaryWatch = (secrets: readonly string[]): ((text: string) => string[]) => {
  const forms = [...new Set(secrets.flatMap(formsOf))]
  const pieces = secrets.flatMap((secret) =>
    Array.from({ length: secret.length - PIECE + 1 }, (_, at) => secret.slice(at, at + PIECE)),
  )
  return (text) => {
    // biome-ignore lint/suspicious/noControlCharactersInRegex: what splits a secret is taken away
    const joined = stripVTControlCharacters(text).replace(/[\u0000-\u001f\u007f]/g, '')
    return [
      ...forms.filter((form) => text.includes(form) || joined.includes(form)),
      ...pieces.filter((piece) => joined.includes(piece)),
    ]
  }
}

/** How often it is looked, in milliseconds: a child lives for some hundred. */
const EVERY_MS = 80

/** Looks for secrets wherever other users and programs of the machine could see them. */
export interface SecretSearch {
  /** Command lines of the children that were seen, their parts separated by blanks. */
  readonly programs: ReadonlySet<string>
  readonly files: ReadonlySet<string>
  /** What was found, and where. */
  readonly leaks: ReadonlySet<string>
  /** The forms of secrets in a text. */
  inText(text: string): string[]
  /** Looks again and again at the children of a run and at every file, until the run is over. */
  during<T>(run: (watch: Required<Pick<LockstepOptions, 'onStderr'>>) => Promise<T>): Promise<T>
  /** Looks at every file now. */
  inFiles(): void
}

/**
 * @param folders whose files are looked at
 * @param isGiven files that may hold secrets: an operator wrote them there
 */
export const secretSearch = (
  secrets: readonly string[],
  folders: readonly string[],
  isGiven: (path: string) => boolean = () => false,
): SecretSearch => {
  const inText = canaryWatch(secrets)
  const [programs, files, leaks] = [new Set<string>(), new Set<string>(), new Set<string>()]
  /** What was looked at last, by place: most of it stays as it is, and the search takes longer than reading. */
  const known = new Map<string, string>()
  const lookAt = (place: string, text: string): void => {
    if (known.get(place) === text) return
    known.set(place, text)
    for (const leak of inText(text)) leaks.add(`${leak} in ${place}`)
  }
  const inFiles = (): void => {
    for (const path of folders.flatMap(filesBelow)) {
      if (isGiven(path)) continue
      files.add(path)
      lookAt(
        path,
        unlessGone(() => readFileSync(path, 'latin1'), ''),
      )
    }
  }
  const inChildrenOf = (pid: number): void => {
    for (const { cmdline, environ } of descendantsOf(pid)) {
      programs.add(cmdline.replaceAll('\0', ' '))
      lookAt(cmdline, cmdline + environ)
    }
  }
  return {
    programs,
    files,
    leaks,
    inText,
    inFiles,
    during: async (run) => {
      let pid = 0
      const look = () => {
        if (pid === 0) return
        inChildrenOf(pid)
        inFiles()
      }
      const timer = setInterval(look, EVERY_MS)
      try {
        return await run({
          onStderr: (_text, of) => {
            pid = of
          },
        })
      } finally {
        clearInterval(timer)
        inFiles()
      }
    },
  }
}

const filesBelow = (folder: string): string[] =>
  unlessGone(() => readdirSync(folder, { withFileTypes: true }), []).flatMap((entry) => {
    const path = join(folder, entry.name)
    return entry.isDirectory() ? filesBelow(path) : entry.isFile() ? [path] : []
  })

/** Files come and go while this looks. */
const unlessGone = <T>(look: () => T, otherwise: T): T => {
  try {
    return look()
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return otherwise
    throw error
  }
}

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { descendantsOf } from './descendants.js'
import type { LockstepOptions } from './lockstep.js'

/** Any piece of this length counts as a leak, because an echo can be cut and a line can wrap. */
const PIECE_LENGTH = 8

/** The encodings of a secret. Base64 omits the ends, which depend on the surrounding bytes. */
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
 * Finds secrets in a text, even if they are encoded, partial, or split by control characters or
 * escape sequences.
 * @returns the forms that were found
 */
export const secretFinder = (secrets: readonly string[]): ((text: string) => string[]) => {
  const forms = [...new Set(secrets.flatMap(formsOf))]
  const pieces = secrets.flatMap((secret) =>
    Array.from({ length: secret.length - PIECE_LENGTH + 1 }, (_, at) =>
      secret.slice(at, at + PIECE_LENGTH),
    ),
  )
  return (text) => {
    // biome-ignore lint/suspicious/noControlCharactersInRegex: removes characters that can split a secret
    const joined = stripVTControlCharacters(text).replace(/[\u0000-\u001f\u007f]/g, '')
    return [
      ...forms.filter((form) => text.includes(form) || joined.includes(form)),
      ...pieces.filter((piece) => joined.includes(piece)),
    ]
  }
}

/** A child process lives for a few hundred milliseconds. */
const INTERVAL_MS = 80

/** Searches everywhere that other users and programs on the host could see a secret. */
export interface SecretSearch {
  /** The command lines of the child processes that were seen. */
  readonly programs: ReadonlySet<string>
  readonly files: ReadonlySet<string>
  /** What was found, and where. */
  readonly leaks: ReadonlySet<string>
  /** The forms of secrets in a text. */
  inText(text: string): string[]
  /** Repeatedly searches the run's child processes and all files, until the run ends. */
  during<T>(run: (watch: Required<Pick<LockstepOptions, 'onStderr'>>) => Promise<T>): Promise<T>
  /** Searches all files now. */
  inFiles(): void
}

/** @param mayHaveSecrets whether the operator put secrets in this file on purpose */
export const secretSearch = (
  secrets: readonly string[],
  folders: readonly string[],
  mayHaveSecrets: (path: string) => boolean = () => false,
): SecretSearch => {
  const inText = secretFinder(secrets)
  const [programs, files, leaks] = [new Set<string>(), new Set<string>(), new Set<string>()]
  /** The last text of each location. Most don't change, and searching takes longer than reading. */
  const known = new Map<string, string>()
  const search = (location: string, text: string): void => {
    if (known.get(location) === text) return
    known.set(location, text)
    for (const leak of inText(text)) leaks.add(`${leak} in ${location}`)
  }
  const inFiles = (): void => {
    for (const path of folders.flatMap(filesBelow)) {
      if (mayHaveSecrets(path)) continue
      files.add(path)
      search(
        path,
        unlessGone(() => readFileSync(path, 'latin1'), ''),
      )
    }
  }
  const inChildrenOf = (pid: number): void => {
    for (const { cmdline, environ } of descendantsOf(pid)) {
      programs.add(cmdline.replaceAll('\0', ' '))
      search(cmdline, cmdline + environ)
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
      const scan = () => {
        if (pid === 0) return
        inChildrenOf(pid)
        inFiles()
      }
      const timer = setInterval(scan, INTERVAL_MS)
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

/** Files can be deleted during the search. */
const unlessGone = <T>(scan: () => T, otherwise: T): T => {
  try {
    return scan()
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return otherwise
    throw error
  }
}

import { hostname } from 'node:os'
import { basename } from 'node:path'
import { printable } from '../../common/printable.js'
import { VERSION } from '../../common/version.js'
import { SEQUENCE } from '../process/output.js'
import type { Terminal } from '../process/terminal.js'
import type { TypedPassword } from './passwords.js'
import { Placeholders } from './placeholders.js'
import { type RecordedTurn, recording } from './recording.js'

/** One start of a utility. */
interface Start {
  readonly command: string
  readonly heading: string | null
  readonly at: number
  readonly turns: RecordedTurn[]
}

const LEGEND = [
  'Placeholders stand for passwords, names, addresses and IDs. Equal values have equal numbers.',
  'A name in unknown text can remain, so read this before you share it.',
  'Columns: seconds; $ started, > typed, < printed, ! noted by lockstep; text with escapes.',
]

/**
 * The dialog with AWS's utilities, for a bug report. It's recorded before anything is parsed, and
 * stays in memory: a name that is recognized late must be hidden in earlier lines too.
 */
export class Transcript {
  readonly #beganAt = performance.now()
  readonly #starts: Start[] = []
  readonly #known = new Map([[hostname(), 'host']])
  #heading: string | null = null

  /** Puts a heading before the next start of a utility. Nothing in it is hidden. */
  mark(heading: string): void {
    this.#heading = heading
  }

  /** Hides these values wherever they appear, with placeholders of this kind. */
  hide(kind: string, values: readonly string[]): void {
    for (const value of values) this.#known.set(value, kind)
  }

  /** Returns a terminal whose dialog becomes part of this transcript. */
  record(terminal: Terminal, path: string, args: readonly string[]): Terminal {
    const turns: RecordedTurn[] = []
    this.#starts.push({
      command: [basename(path), ...args].join(' '),
      heading: this.#heading,
      at: performance.now(),
      turns,
    })
    this.#heading = null
    return recording(terminal, turns)
  }

  /** Returns the dialog so far, without passwords, names, addresses and IDs. */
  format(title: string): string {
    const passwords = new Set(this.#starts.flatMap(passwordsOf))
    const placeholders = new Placeholders(this.#starts.flatMap(textsOf), this.#known, passwords)
    const { version, platform, arch } = process
    const head = [
      `lockstep transcript: ${title}`,
      `lockstep ${VERSION}, Node ${version}, ${platform} ${arch}, ${new Date().toISOString()}`,
      ...LEGEND,
      ...(this.#starts.length === 0 ? ['No utility was started.'] : []),
    ]
    const starts = this.#starts.map((start) => this.#formatStart(start, placeholders))
    const blocks = [head.map((line) => `# ${line}`), ...starts]
    return blocks.map((lines) => `${lines.join('\n')}\n\n`).join('')
  }

  #formatStart({ command, heading, at, turns }: Start, placeholders: Placeholders): string[] {
    const lines = heading === null ? [] : [`# ${heading}`]
    const add = (time: number, mark: string, text: string) => {
      const seconds = ((time - this.#beganAt) / 1000).toFixed(2).padStart(7)
      for (const line of text.match(/[^\n]*\n|[^\n]+/g) ?? [])
        lines.push(`${seconds} ${mark} ${visible(line)}`)
    }
    const passwords: TypedPassword[] = []
    let before = ''
    add(at, '$', placeholders.replaceIn(command))
    for (const [index, { printed, typed, ...turn }] of turns.entries()) {
      const output = placeholders.replaceIn(printed, passwords)
      add(turn.printedAt, '<', turns[index - 1]?.isPassword ? withoutEcho(output) : output)
      for (const note of turn.notes) add(note.at, '!', placeholders.replaceIn(note.text, passwords))
      // After the first password, any output may have an echo in it.
      if (passwords.length === 0) before += printed
      if (typed === null) break
      if (turn.isPassword) {
        const password = typed.replace(/\r$/, '')
        passwords.push({ password, before })
        add(turn.typedAt, '>', `${placeholders.of({ kind: 'password', value: password })}\r`)
      } else {
        before += typed
        add(turn.typedAt, '>', placeholders.replaceIn(typed))
      }
    }
    if (!turns.some(({ hasEnded }) => hasEnded)) add(performance.now(), '!', 'still running')
    return lines
  }
}

/** Without echoes: a line editor draws each beginning of a name, and those are no names. */
const textsOf = ({ turns }: Start): string[] =>
  turns.flatMap(({ printed, typed, isPassword }, index) => [
    index === 0 ? printed : printed.replace(/^[^\n]*/, ''),
    isPassword ? '' : (typed ?? ''),
  ])

const passwordsOf = ({ turns }: Start): string[] =>
  turns.filter(({ isPassword }) => isPassword).map(({ typed }) => (typed ?? '').replace(/\r$/, ''))

const SEQUENCE_OR_TEXT = new RegExp(`(${SEQUENCE.source})|\\P{Cc}+`, 'gu')

/** Whatever is on the line of a password may be its echo, even one character at a time. */
const withoutEcho = (output: string): string =>
  output.replace(/^[^\n]+/, (line) =>
    line.replace(SEQUENCE_OR_TEXT, (_, sequence?: string) => sequence ?? '<hidden>'),
  )

/** A space at the end of a prompt matters, and editors remove it. */
const visible = (line: string): string =>
  printable(line.replaceAll('\\', '\\\\')).replace(/ $/, '\\x20')

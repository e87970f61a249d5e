// Reads the recordings of AWS's real CMU. `fixtures/cmu/README.md` says how they were made.
import { readdirSync, readFileSync } from 'node:fs'
import { projectPath } from './project.js'

/** One line that was typed at a prompt, and what CMU then printed up to its next prompt. */
interface RecordedTurn {
  readonly prompt: string
  /** Whether the recording notes an event just before the line, such as an HSM's fault. */
  readonly hasNote: boolean
  /** The line. It's empty for a password, which CMU doesn't echo. */
  readonly typed: string
  readonly reply: string
}

/** One run of CMU. */
interface CmuRecording {
  /** All that the terminal has shown, without the notes in square brackets. */
  readonly text: string
  /** What CMU printed before its first prompt. */
  readonly banner: string
  readonly turns: readonly RecordedTurn[]
  /** Null if CMU was still running when the recording ended. */
  readonly exitCode: number | null
}

/** The names of all recordings. */
export const RECORDINGS = readdirSync(projectPath('fixtures/cmu'))
  .filter((file) => file.endsWith('.txt'))
  .map((file) => file.replace('.txt', ''))

/** The source of a regular expression for all prompts in the recordings. */
export const RECORDED_PROMPT = String.raw`aws-cloudhsm>|server\d>|Do you want .*?\)\?|Retry/.*?\):|(?:Enter|Re-enter) [a-z ]+: `

/** The notes between a prompt and the typed line. The group is that prompt. */
const EVENT_NOTES = new RegExp(String.raw`^(${RECORDED_PROMPT})(?:\[.*?\])+`, 'gm')
const EXIT_NOTE = /^\[ended (\d+) after .*\]\n/m

/** Reads a recording, such as `sync-user`. */
export function readRecording(name: string): CmuRecording {
  const file = readFileSync(projectPath('fixtures/cmu', `${name}.txt`), 'utf8')
  const exitCode = EXIT_NOTE.exec(file)?.[1]
  const shown = file.replace(EXIT_NOTE, '')
  const [banner = '', ...parts] = shown.split(new RegExp(`^(?=${RECORDED_PROMPT})`, 'm'))
  const turns = parts.map((part) => {
    const withoutNotes = part.replace(EVENT_NOTES, '$1')
    const [, prompt = '', typed = '', reply = ''] =
      new RegExp(`^(${RECORDED_PROMPT})(.*)\n([^]*)`).exec(withoutNotes) ?? []
    return { prompt, hasNote: withoutNotes !== part, typed, reply }
  })
  return {
    text: shown.replace(EVENT_NOTES, '$1'),
    banner,
    // Nothing was typed at the last prompt of a CMU that was still running.
    turns: exitCode === undefined ? turns.slice(0, -1) : turns,
    exitCode: exitCode === undefined ? null : Number(exitCode),
  }
}

import { mkdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { RunEvent } from '../../src/domain/rotation/picture/run-event.js'
import type { Ended } from './lockstep.js'
import { publishedParser } from './published-schema.js'

// Every suite of the whole program compiles this, so compiling must be cheap.
const parseEvent = publishedParser<RunEvent>('events', {
  strictTypes: false,
  strictRequired: false,
  validateSchema: false,
  code: { optimize: false },
})

const TELLING = ['rotate start', 'rotate resume', 'rotate rollback', 'users repair']

/** @throws {Error} when a line is not what the published schema describes */
export const parseEvents = (text: string): readonly RunEvent[] =>
  text
    .split('\n')
    .filter((line) => line !== '')
    .map(parseEvent)

let count = 0

/**
 * Runs a command, and where it can tell what happens lets it, and makes sure of what it told: each line is one of the published
 * ones and holds no secret, and the last one says how the command ended.
 * @param secrets what must not be told
 */
export const runTold = async (
  args: readonly string[],
  folder: string,
  secrets: readonly string[],
  run: (args: readonly string[]) => Promise<Ended>,
): Promise<Ended> => {
  const isTelling = TELLING.includes(args.slice(0, 2).join(' ')) && !args.some((arg) => arg.startsWith('--events'))
  if (!isTelling) return run(args)
  await mkdir(join(folder, 'told'), { recursive: true })
  const path = join(folder, 'told', `${count++}.jsonl`)
  const ended = await run([...args, `--events=${path}`])
  const text = await readFile(path, 'utf8').catch(() => '')
  await rm(path, { force: true })
  const secret = secrets.find((one) => text.includes(one))
  if (secret !== undefined) throw new Error(`an event holds ${secret}: ${text}`)
  const events = parseEvents(text)
  const last = events.at(-1)
  // One that was killed said nothing more, and one whose flags were wrong had not begun.
  const isOver = ended.exitCode !== null && ended.exitCode < 128 && events.length > 0
  if (isOver && (last?.event !== 'ended' || last.exitCode !== ended.exitCode)) {
    throw new Error(`the command ended with ${ended.exitCode}, and told last: ${JSON.stringify(last)}`)
  }
  if (ended.stderr.includes('progress is not shown any more')) throw new Error(ended.stderr)
  return ended
}

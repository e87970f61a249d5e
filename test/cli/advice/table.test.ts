import { expect, test } from '@jest/globals'
import { type Command, Parser } from '@oclif/core'
import { advise } from '../../../src/cli/advice/advise.js'
import { ROTATION_ROWS } from '../../../src/cli/catalog/catalog.js'
import type { CommandLine } from '../../../src/cli/command-line.js'
import type { Problem } from '../../../src/common/problems/problem.js'
import { lineOf } from '../../helpers/command-line.js'
import {
  APP,
  begun,
  change,
  EU,
  finished,
  hsmOf,
  OWNER,
  run,
  stopped,
  summaryAfter,
  US,
} from '../../helpers/events.js'

/** Every fact that any problem has, except the `reason` that tells variants apart. */
const FACTS = {
  where: hsmOf(EU, 0),
  user: APP,
  admin: 'admin',
  owner: OWNER,
  detail: 'why',
  transcript: 'a\nb',
  at: null,
  state: 'DEGRADED',
  failures: 3,
  unanswered: 1,
  needed: 2,
  approvers: [],
  similar: [],
  attributes: ['mfa'],
  clones: [EU],
  accepted: [EU],
  refused: [EU],
  value: 'x',
  known: ['y'],
  version: 'v',
  clusters: ['c'],
  before: 'canary',
  hook: 'after-change',
  versions: { [APP]: 'v1' },
  rotationId: 'r-2',
  inUse: 'CU:other',
  count: 1,
  regions: ['eu-west-1'],
  label: 'current',
  field: 'owner',
  extra: ['x'],
  users: [APP],
  until: '2026-03-01T03:15:00Z',
  stored: true,
  login: 'refused',
  keys: [{ reference: '0x1', label: 'signing', owner: 'app', shareWith: 'other' }],
  cause: { code: 'STORE_UNREADABLE', message: 'why' },
}
const CODES = Object.keys(ROTATION_ROWS)
const problemsOf = (code: string) => {
  const facts = code === 'USER_NOT_ROTATABLE' ? { ...FACTS, reason: 'kms' } : FACTS
  return [true, false].map(
    (isAdmin) => ({ ...facts, code, isAdmin, typed: isAdmin }) as unknown as Problem,
  )
}

/** Codes that occur only before a rotation has begun, and only after. */
const BEFORE_ONLY =
  /^(CLAIM|CLONE_NOT|OLD_PASSWORD|CONFIRMATION|STORE_OF|STORE_FULL|USER_NOT_FOUND|PASSWORD_NOT_ACC|STORE_HAS)/
const AFTER_ONLY =
  /^(NEW_PASSWORD_MISSING|ROLLBACK_TOO_LATE|HSMS_SKIPPED|COPY_OUTDATED|RECORD_MISSING)/

const summariesOf = (problem: Problem, command: string) => {
  const refused = AFTER_ONLY.test(problem.code) ? [] : [[run()]]
  const forward = [[...begun(), ...change(US)]]
  const back = problem.code === 'NEW_PASSWORD_MISSING' ? [] : [begun({ direction: 'back' })]
  const ended = [[...begun(), ...change(US), finished('completed')]]
  const later =
    command === 'rotate rollback' ? [...back, ...ended] : [...forward, ...back, ...ended]
  const scenes = [
    ...(/resume|rollback/.test(command) ? [] : refused),
    ...(BEFORE_ONLY.test(problem.code) || command === 'rotate plan' ? [] : later),
  ]
  return scenes.map((events) => summaryAfter([...events, stopped(problem)]))
}

const load = async (command: string): Promise<typeof Command> =>
  (await import(`../../../src/commands/${command.replace(' ', '/')}.js`)).default

const flagsOf = async (command: string) => {
  const { baseFlags, flags } = await load(command)
  return { ...baseFlags, ...flags }
}

/** The command with every flag that it has, except for those that exclude or need others. */
const withAllFlags = async (command: string, family: string | null): Promise<CommandLine> => {
  const flags = Object.entries(await flagsOf(command)).flatMap(([name, flag]) => {
    if (flag.exclusive !== undefined || flag.dependsOn !== undefined) return []
    if (flag.type === 'boolean') return [`--${name}`]
    const value = flag.helpValue?.includes('SECRET') ? 'prompt' : '5'
    return [`--${name}`, flag.options?.[0] ?? value]
  })
  return lineOf(command, flags, family)
}

/** Parses lockstep's part of a line, which may have shell commands around it. */
const parse = async (pasted: string) => {
  const own = pasted.split(/ && |; /).find((part) => part.startsWith('lockstep '))
  if (own === undefined) return
  const words = own.split(' ').slice(1)
  const length = ['doctor', 'repair', 'check'].includes(words[0] ?? '') ? 1 : 2
  const argv = words.slice(length)
  const { flags, args } = await load(words.slice(0, length).join(' '))
  await Parser.parse(argv, { flags, args }).catch((error: Error) => {
    throw new Error(`${pasted}: ${error.message}`)
  })
}

test.each([
  'rotate start',
  'rotate resume',
  'rotate rollback',
  'rotate plan',
  'rotate status',
  'repair',
  'report',
])('every command that is advised after %s has only flags that it accepts', async (command) => {
  const lines = [await withAllFlags(command, 'payments'), await withAllFlags(command, null)]
  const advised = CODES.flatMap(problemsOf)
    .flatMap((problem) => summariesOf(problem, command))
    .flatMap((summary) => lines.flatMap((line) => advise(summary, line)?.next ?? []))
  const commands = new Set(advised.flatMap((next) => next.command ?? []))
  expect(commands.size).toBeGreaterThan(20)
  for (const pasted of commands) await parse(pasted)
})

test('resume repeats every typed flag that it accepts, except for those meant for one run', async () => {
  const line = await withAllFlags('rotate start', 'payments')
  const [resume] =
    advise(summaryAfter([...begun(), stopped({ code: 'INTERRUPTED' })]), line)?.next ?? []
  const accepted = Object.keys(await flagsOf('rotate resume')).map((name) => `--${name}`)
  const dropped = accepted.filter(
    (flag) =>
      line.flags.some(({ name }) => `--${name}` === flag) &&
      !resume?.command?.split(' ').includes(flag),
  )
  expect(dropped.sort()).toEqual([
    '--dry-run',
    '--events',
    '--json',
    '--new-password',
    '--retry',
    '--verbose',
    '--yes',
  ])
})

test('every message begins with a fragment of at most 80 characters', () => {
  const line = lineOf('rotate start', [], null)
  const headlines = CODES.flatMap(problemsOf).map(
    (problem) =>
      advise(summaryAfter([run(), stopped(problem)]), line)?.message.split('\n')[0] ?? '',
  )
  expect(headlines.filter((headline) => !/^.{1,79}[^.]$/.test(headline))).toEqual([])
})

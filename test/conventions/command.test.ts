// A step's command is data, and gets the run's global flags when it's printed.
import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import {
  COMMANDS_WITH_PLAN,
  COMMANDS_WITHOUT_PLAN,
  type CommandName,
  ExternalCommand,
  formatCommand,
  LockstepCommand,
} from '../../src/core/steps/command.js'
import { GLOBAL_FLAGS, mapGlobalFlags } from '../../src/core/steps/global-flags.js'
import type { FamilyContext } from '../../src/family/context/family.js'
import type { Findings } from '../../src/family/results/findings.js'
import { projectPath } from '../harness/project.js'

const MANIFEST: Record<string, { flags: object }> = JSON.parse(
  readFileSync(projectPath('oclif.manifest.json'), 'utf8'),
).commands

const COMMANDS = Object.entries({ ...COMMANDS_WITHOUT_PLAN, ...COMMANDS_WITH_PLAN })

test.each(COMMANDS)('%s accepts each flag that a step may give it', (name, flags) => {
  expect(flagsOf(name)).toEqual(expect.arrayContaining([...flags]))
})

test.each(COMMANDS)('%s is printed with each global flag that it accepts', (name) => {
  const globalFlags = mapGlobalFlags(() => 'x')
  const printed = formatCommand(new LockstepCommand(name as CommandName), globalFlags)
  const accepted = Object.keys(GLOBAL_FLAGS).filter((flag) => flagsOf(name).includes(flag))
  expect(printed).toBe(['lockstep', name, ...accepted.map((flag) => `--${flag} x`)].join(' '))
})

test("a command's own flag replaces the global one, and every value is quoted", () => {
  const command = new LockstepCommand('users list', { profile: ['a', 'b c'] }, ['$(x)'])
  const globalFlags = mapGlobalFlags((name) => (name === 'profile' ? 'other' : undefined))
  expect(formatCommand(command, globalFlags)).toBe(
    "lockstep users list '$(x)' --profile a --profile 'b c'",
  )
})

test('no sentence has a whole command, which would lack the global flags', () => {
  const names = COMMANDS.map(([name]) => name).join('|')
  const inSentence = new RegExp(`^(?!\\s*(//|/?\\*)).*\\blockstep (${names})\\b`, 'm')
  const files = readdirSync(projectPath('src'), { recursive: true, encoding: 'utf8' })
  // The commands and the help have their examples, and the schema describes lockstep.yaml.
  const sources = files.filter((name) =>
    /^(?!simulator|commands|cli\/help|.*\/schema).*\.ts$/.test(name),
  )
  expect(
    sources.filter((name) => inSentence.test(readFileSync(projectPath('src', name), 'utf8'))),
  ).toEqual([])
})

/** Lists mistakes that must not compile. The build fails if one of them does. */
function _mistakes(findings: Findings, family: FamilyContext): void {
  // @ts-expect-error A finding that isn't a note needs a remedy.
  findings.add('error', 'BEHIND', 'behind')
  const repair = new LockstepCommand('repair')
  // @ts-expect-error A finding says which change it needs, and doesn't name that command itself.
  findings.add('error', 'BEHIND', 'behind', { instruction: 'Repair:', command: repair })
  // @ts-expect-error Neither does a note.
  findings.note('BEHIND', 'behind', { instruction: 'Repair:', command: repair })
  // @ts-expect-error This command takes no family.
  family.command('clusters list')
  // @ts-expect-error No step answers a plan's question.
  repair.withFlags({ yes: true })
  // @ts-expect-error As text, lockstep's command would lack the global flags.
  ExternalCommand.of(`lockstep check ${findings.all.length}`)
}

function flagsOf(name: string): string[] {
  return Object.keys(MANIFEST[name.replace(' ', ':')]?.flags ?? {})
}

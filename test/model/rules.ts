import { readFileSync } from 'node:fs'
import { transformSync } from 'esbuild'
import { isMixed } from '../../src/rotation/engine/mixed.js'
import { nextSteps } from '../../src/rotation/engine/next-steps.js'

/** The rules of `nextSteps`. Each is the condition of one `if` in its source. */
const OF_NEXT_STEPS = {
  confirm: 'known.record.mixed',
  decide: '!known.record.finishing',
  finish: 'isPromoted(known) && alternate === null',
  'only-hook': 'record.finishing',
  'verify-former': 'switchesBack(record) && promoted',
  'only-discard': 'switchesBack(record) && !promoted',
  'read-back': '!did.readBack',
  keys: 'comparisons.length > 0',
  refresh: '!did.refreshed',
  keep: '!mayHaveKept',
  repair: 'record.repair',
  'cancel-repair': 'record.repair && record.back',
  'pass-obstacles': 'known.record.repair && work?.steps.length === 0',
  'spare-applications': '!needsDowntime',
  'always-write': 'known.record.repair',
  groups: '!back && work !== null && target.group !== work.group',
  unwritten: 'goesBack(known) && !switchesBack(known.record) && !written',
  standby: 'isLeftAlone(known, user)',
  'login-after-failed-rollback': 'goesBack(known) && !checkedFailure',
  'login-after-failure': 'progress.failure !== null',
  'login-before-signing': 'target.quorum',
  'login-before-revert': 'switchesBack(known.record)',
}

/** The same for `isMixed`. */
const OF_IS_MIXED = {
  'skip-unanswered': 'inherited.skipsUnanswered',
  'inherit-mixed': 'inherited.wasMixed',
  'mixed-by-cmu': "inherited.utility === 'cmu'",
}

/** The rules of the steps. The model has its own steps, and they ask for `Model.without`. */
const STEP_RULES = [
  'owner',
  'written',
  'skipped',
  'failed-write',
  'keep-replaced',
  'keep-spread',
  'hsm-info',
  'old-password',
  'same-current',
  'typed',
  'downtime',
  'record-last',
  'keep-record',
  'skip-keeps-record',
  'unanswered-sync',
  'unanswered-promotion',
  'unanswered-put',
  'say-unconfirmed',
  'count-after-takeover',
  'set-again',
] as const

/** A rule that the model can switch off, to show what goes wrong without it. */
export type Rule =
  | keyof typeof OF_NEXT_STEPS
  | keyof typeof OF_IS_MIXED
  | (typeof STEP_RULES)[number]

/** Every rule of the engine's decisions and of the steps. */
export const RULES = [
  ...Object.keys({ ...OF_NEXT_STEPS, ...OF_IS_MIXED }),
  ...STEP_RULES,
] as readonly Rule[]

/** The functions that the model shares with the program. */
export interface Engine {
  readonly nextSteps: typeof nextSteps
  readonly isMixed: typeof isMixed
}

/** The program's functions, with a rule's condition always false if it's one of theirs. */
export const engineWithout = (rule: Rule | undefined): Engine => ({
  nextSteps,
  isMixed,
  ...compileWithout(rule, 'next-steps.ts', OF_NEXT_STEPS),
  ...compileWithout(rule, 'mixed.ts', OF_IS_MIXED),
})

/** @throws unless the source has the rule's condition exactly once */
const compileWithout = (
  rule: Rule | undefined,
  file: string,
  conditions: Partial<Record<Rule, string>>,
): Partial<Engine> => {
  if (rule === undefined || conditions[rule] === undefined) return {}
  const condition = `if (${conditions[rule]})`
  const source = new URL(`../../../src/rotation/engine/${file}`, import.meta.url)
  const parts = readFileSync(source, 'utf8').split(condition)
  if (parts.length !== 2) {
    throw new Error(
      `${file} has "${condition}" ${parts.length - 1} times, not once. ` +
        `Update the rule ${rule} in test/model/rules.ts.`,
    )
  }
  const options = { loader: 'ts', format: 'iife', globalName: 'engine' } as const
  const { code } = transformSync(parts.join('if (false)'), options)
  return new Function(`${code}; return engine`)()
}

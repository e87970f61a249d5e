import { readFileSync } from 'node:fs'
import { transformSync } from 'esbuild'
import { nextSteps } from '../../src/rotation/engine/next-steps.js'

/** The rules of `nextSteps`. Each is the condition of one `if` in its source. */
const CONDITIONS = {
  wait: '!known.did.waited',
  finish: 'isPromoted(known) && alternate === null',
  ending: 'known.did.ranAfterHook',
  'only-hook': 'known.record.finishing',
  'verify-former': 'goesBack(known) && promoted',
  'only-discard': 'switchesBack(known) && !promoted',
  'read-back': '!did.readBack',
  keys: 'comparisons.length > 0',
  refresh: '!did.refreshed',
  keep: '!mayHaveKept',
  'record-last': 'others.length > 0',
  repair: 'record.repair',
  'cancel-repair': 'known.record.repair && known.record.back',
  'pass-obstacles': 'known.record.repair && work?.steps.length === 0',
  'spare-applications': '!needsDowntime',
  'always-write': 'known.record.repair',
  groups: '!back && work !== null && target.group !== work.group',
  unwritten: 'goesBack(known) && !switchesBack(known) && !written',
  standby: 'isLeftAlone(known, user)',
  'login-after-failed-rollback': 'goesBack(known) && !checkedFailure',
  'login-after-failure': 'progress.failure !== null',
  'login-before-signing': 'target.quorum',
  'login-before-revert': 'switchesBack(known)',
} as const

/** The rules of the steps. The model has its own steps, and they ask for `Model.without`. */
const STEP_RULES = [
  'owner',
  'written',
  'skipped',
  'failed-write',
  'keep-replaced',
  'hsm-info',
  'old-password',
  'same-current',
  'typed',
  'downtime',
] as const

/** A rule that the model can switch off, to show what goes wrong without it. */
export type Rule = keyof typeof CONDITIONS | (typeof STEP_RULES)[number]

/** Every rule of `nextSteps` and of the steps. */
export const RULES = [...Object.keys(CONDITIONS), ...STEP_RULES] as readonly Rule[]

const SOURCE = new URL('../../../src/rotation/engine/next-steps.ts', import.meta.url)

const isOfNextSteps = (rule: Rule): rule is keyof typeof CONDITIONS => rule in CONDITIONS

/**
 * Compiles the program's `nextSteps` with a rule's condition always false.
 * @throws unless the source has that condition exactly once
 */
export const compileWithout = (rule: Rule): typeof nextSteps => {
  if (!isOfNextSteps(rule)) return nextSteps
  const condition = `if (${CONDITIONS[rule]})`
  const parts = readFileSync(SOURCE, 'utf8').split(condition)
  if (parts.length !== 2) {
    throw new Error(
      `next-steps.ts has "${condition}" ${parts.length - 1} times, not once. ` +
        `Update the rule ${rule} in test/model/rules.ts.`,
    )
  }
  const options = { loader: 'ts', format: 'iife', globalName: 'engine' } as const
  const { code } = transformSync(parts.join('if (false)'), options)
  return new Function(`${code}; return engine.nextSteps`)()
}

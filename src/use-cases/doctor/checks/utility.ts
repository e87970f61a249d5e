import { outOfSupport } from '../../../domain/utility/support.js'
import type { Check } from '../check.js'
import { failedBy, failure, ok, warning } from '../finding.js'

const PROGRAM = { cmu: 'cloudhsm_mgmt_util', 'cloudhsm-cli': 'cloudhsm-cli' } as const

/** Whether the program that these clusters need is there, runs, is supported by AWS and can do everything. */
export const checkUtility: Check = async ({ host, found, installed }) => {
  const { utility, utilityTrouble, refs } = await found
  if (utility === null) return [failedBy('utility', utilityTrouble)]
  const name = PROGRAM[utility]
  const program = await installed.catch((error: unknown) => failedBy(name, error))
  if ('status' in program) return [program]
  const { path, version, cannotCopy } = program
  const old = outOfSupport(utility, version, host.now())
  // Only a single cluster can be rotated without `user replicate`.
  const severity = refs.length === 1 ? warning : failure
  const trouble = [
    ...(cannotCopy === null ? [] : [severity(name, cannotCopy.message, cannotCopy.suggestions)]),
    ...(old === null
      ? []
      : [
          warning(name, old, [
            utility === 'cmu'
              ? 'move to hsm2m.medium, which cloudhsm-cli speaks to'
              : 'install the newest cloudhsm-cli package from AWS',
          ]),
        ]),
  ]
  if (trouble.length > 0) return trouble
  return [ok(name, `${version ?? 'some version'} runs (${path})`)]
}

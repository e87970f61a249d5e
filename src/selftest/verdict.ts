// Decides from the tests' results which commands are safe.

import { EXIT, type LockstepError } from '../core/errors/errors.js'
import type { UtilityName } from '../core/model/utility.js'
import type { Step } from '../core/steps/step.js'
import { capabilitiesOf } from '../hsm/api/capabilities.js'
import {
  type Assumption,
  type CommandGroup,
  EVERY_GROUP,
  TestFailure,
  type TestOutcome,
} from './assumption.js'
import type { KilledSession } from './killed-session.js'
import { assumptionsOf } from './plan.js'

/** An assumption's texts, with the outcome of its test. */
export type TestResult = Pick<Assumption, 'id' | 'claim' | 'basis' | 'otherwise'> & TestOutcome

/**
 * The verdict on a group of commands. Commands are safe only if every test that they rest on has
 * run and passed.
 */
type Safety = 'safe' | 'not safe' | 'not proven'

/** What `selftest --json` prints. */
export interface SelftestResult {
  readonly verdicts: readonly { readonly group: CommandGroup; readonly safety: Safety }[]
  /** The result of each test, except for those that `--only` has left out. */
  readonly tests: readonly TestResult[]
  /** Null unless the test that kills a session has got far enough to tell. */
  readonly killedSession: KilledSession | null
  /** The path of the host's client config if the utility reads no other, and otherwise null. */
  readonly requiredHostConfig: string | null
  readonly canceled: boolean
  /** The errors of cleaning up. Their remedies name the users, keys or secrets that may be left. */
  readonly cleanUpErrors: readonly LockstepError[]
  /** The steps with which a person has yet to undo what they set up for a test. */
  readonly chores: readonly Step[]
  /** The users of other selftests. This run doesn't delete them, since their run may be at work. */
  readonly leftoverUsers: readonly string[]
}

const GROUPS_WITH_KEYS: readonly CommandGroup[] = ['keys', 'alternate']

/** Returns a run's results with a verdict for each group of commands that the utility supports. */
export function addVerdicts(
  utility: UtilityName,
  run: Omit<SelftestResult, 'verdicts'>,
): SelftestResult {
  function safetyOf(group: CommandGroup): Safety {
    const outcomes = assumptionsOf(utility)
      .filter(({ neededBy }) => neededBy.includes(group))
      .map(({ id }) => run.tests.find((test) => test.id === id))
      .filter((test) => !isUnaffected(group, test))
      .map((test) => test?.outcome)
    if (outcomes.includes('failed')) return 'not safe'
    return outcomes.every((outcome) => outcome === 'passed') ? 'safe' : 'not proven'
  }
  const verdicts = EVERY_GROUP.filter(
    (group) => capabilitiesOf(utility).listsKeys || !GROUPS_WITH_KEYS.includes(group),
  ).map((group) => ({ group, safety: safetyOf(group) }))
  return { verdicts, ...run }
}

function isUnaffected(group: CommandGroup, test: TestResult | undefined): boolean {
  const error = test?.outcome === 'failed' ? test.error : null
  return error instanceof TestFailure && error.unaffected.includes(group)
}

/** Returns 6 if a test or the cleanup has failed, 0 if all tests have passed, and otherwise 3. */
export function selftestExitCode({ tests, cleanUpErrors }: SelftestResult): number {
  if (cleanUpErrors.length > 0 || tests.some(({ outcome }) => outcome === 'failed'))
    return EXIT.doneWithIssues
  return tests.every(({ outcome }) => outcome === 'passed') ? EXIT.done : EXIT.nothingChanged
}

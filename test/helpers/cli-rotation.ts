import { expect } from '@jest/globals'
import type { Ended } from './lockstep.js'
import { OLD_PASSWORD } from './payments.js'
import { NEW_PASSWORD, type Workplace } from './workplace.js'

export const USER = 'CU:app_crypto'

const expectFinished = async (place: Workplace, { exitCode, json }: Ended, state: 'new' | 'old'): Promise<void> => {
  const [outcome, password] = state === 'new' ? ['completed', NEW_PASSWORD] : ['rolled-back', OLD_PASSWORD]
  expect([json.error, json.outcome, exitCode]).toEqual([undefined, outcome, 0])
  expect(new Set(statesOf(json))).toEqual(new Set([state]))
  expect(new Set(await place.holds(USER, password))).toEqual(new Set([true]))
  expect(await place.stored('pending')).toBeNull()
}

/** The exit code, the JSON and every HSM agree on the new password, and nothing is pending. */
export const expectCompleted = (place: Workplace, ended: Ended): Promise<void> => expectFinished(place, ended, 'new')

/** The same for the old password. */
export const expectRolledBack = (place: Workplace, ended: Ended): Promise<void> => expectFinished(place, ended, 'old')

/** Where the user's failed logins stand, HSM by HSM in the order of the roster. */
export const failuresOf = async (place: Workplace): Promise<readonly (number | undefined)[]> =>
  (await place.truth()).map(({ users }) => users.find(({ name }) => name === 'app_crypto')?.failures)

/** Cell states of a document in the order of the roster. */
export const statesOf = (document: { readonly cells: readonly { readonly state: string }[] }): readonly string[] =>
  document.cells.map(({ state }) => state)

import { expect } from '@jest/globals'
import type { Ended } from '../helpers/lockstep.js'
import { endOf, falseClaims, type Site } from '../helpers/site.js'

const expectEnded = (outcome: string, password: string) => async (site: Site, ended: Ended) => {
  const { hsmUsers = [], error, users } = ended.json
  expect([endOf(ended), error]).toEqual([`0 ${outcome}`, null])
  expect(new Set(hsmUsers.map(({ state }: { state: string }) => state))).toContain(password)
  expect(await falseClaims(site, ended)).toEqual([])
  for (const user of users) {
    expect(new Set((await site.passwordsByHsm(user)).values())).toEqual(new Set([password]))
    expect(await site.stored('pending', user)).toBeNull()
  }
}

/** The exit code, the JSON and every HSM agree on the new password, and nothing is pending. */
export const expectCompleted = expectEnded('completed', 'new')

/** The same for the old password. */
export const expectRolledBack = expectEnded('rolled-back', 'old')

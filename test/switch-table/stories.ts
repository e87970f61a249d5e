import assert from 'node:assert/strict'
import { OLD_PASSWORD } from '../helpers/families.js'
import { APPROVERS, keyOf, openssl, QUORUM_AND_MFA } from '../helpers/signers.js'
import { BATCH_USER, EU, EU_2, type SiteOptions, US_2, USER } from '../helpers/site.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'
import type { Operator } from './operator.js'
import type { Variant } from './variants.js'

/** A story begins with a ready family of two clusters, which have two HSMs each. */
export interface Story {
  readonly name: string
  readonly site?: SiteOptions
  /** Returns more keys for the family in `lockstep.yaml`. */
  settings?(simulatorDir: string): object
  appliesTo?(variant: Variant): boolean
  play(operator: Operator, variant: Variant): Promise<void>
}

const START = 'lockstep rotate start payments --new-password env:NEW'
const RESUME = 'lockstep rotate resume payments'
const ROLLBACK = 'lockstep rotate rollback payments'
const CHECK = 'lockstep check payments'

const rollBackThenRotate = async (operator: Operator): Promise<void> => {
  const paused = await operator.run(`${START} --pause-before finalize`)
  assert.equal(paused.exitCode, 4)
  await operator.finish(ROLLBACK)
  await operator.expectReady(OLD_PASSWORD)
  await operator.finish(START)
  await operator.expectReady(NEW_PASSWORD)
}

/** If a login proves only one HSM, no check can find a single HSM that differs. */
const seesEachHsm = ({ switches }: Variant) => switches.cliLoginRefusedByOne !== 'success'

const SHARED_KEYS = { keys: [{ label: 'signing', owner: 'app_crypto', sharedWith: ['app_batch'] }] }

export const STORIES: readonly Story[] = [
  { name: 'a calm day', play: rollBackThenRotate },
  {
    name: 'a logged-in application',
    play: async (operator) => {
      const logOut = await operator.site.fault(`logged-in --user ${USER} --hsm ${US_2}`)
      const { exitCode } = await operator.run(START)
      // syncUser may overwrite a user that is logged in.
      if (exitCode === 0) return operator.expectReady(NEW_PASSWORD)
      await operator.finish(ROLLBACK)
      await operator.expectReady(OLD_PASSWORD)
      await operator.expectStop(START)
      await logOut()
      await operator.finish(RESUME)
      await operator.expectReady(NEW_PASSWORD)
    },
  },
  {
    name: 'an HSM that is lost and one that is added',
    play: async (operator) => {
      await operator.expectStop(`${START} --pause-before canary`)
      const bringBack = await operator.site.fault(`unreachable --hsm ${EU_2}`)
      await operator.expectStop(RESUME)
      await operator.expectStop(CHECK)
      await bringBack()
      await operator.site.fault(`added --cluster ${EU}`)
      await operator.finish(RESUME)
      await operator.expectReady(NEW_PASSWORD)
    },
  },
  {
    name: 'a password that was changed by hand',
    play: async (operator, variant) => {
      const where = seesEachHsm(variant) ? `--hsm ${EU_2}` : `--cluster ${EU}`
      const file = await operator.site.write('other', 'TEST-other-1')
      await operator.site.fault(`set-password --user ${USER} ${where} --password file:${file}`)
      await operator.expectStop(CHECK)
      await operator.finish(CHECK)
      await operator.expectReady(OLD_PASSWORD)
    },
  },
  {
    name: 'users that a clone lacks',
    play: async (operator, { switches }) => {
      // For a CloudHSM CLI without `user replicate`, the advice is to install a newer one.
      const users = switches.cliVersion === '5.12.0' ? [USER] : [USER, BATCH_USER]
      for (const user of users)
        await operator.site.fault(`missing-user --user ${user} --cluster ${EU}`)
      await operator.expectStop(CHECK)
      await operator.finish(CHECK)
      await operator.expectReady(OLD_PASSWORD)
    },
  },
  {
    name: 'a quorum and MFA',
    site: QUORUM_AND_MFA,
    settings: (dir) => ({
      approver: APPROVERS.map((name) => `${name}=${openssl(dir, name)}`),
      'admin-mfa': openssl(dir, 'admin'),
      'approver-key': ['admin', ...APPROVERS].map((name) => `${name}=${keyOf(dir, name, 'pem')}`),
    }),
    play: rollBackThenRotate,
  },
  {
    name: 'two users that alternate, and a clone with one HSM',
    site: { destination: 1, sourceFields: SHARED_KEYS, destinationFields: SHARED_KEYS },
    settings: () => ({ user: [USER, BATCH_USER], alternate: true }),
    appliesTo: ({ utility }) => utility === 'cloudhsm-cli',
    play: async (operator) => {
      await operator.finish(START)
      await operator.expectReady(NEW_PASSWORD)
      await operator.finish(ROLLBACK)
      await operator.expectReady(OLD_PASSWORD)
    },
  },
]

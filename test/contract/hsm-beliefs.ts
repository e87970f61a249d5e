import assert from 'node:assert/strict'
import { findUser } from '../../src/common/hsm-user.js'
import { type Credential, generatePassword } from '../../src/common/password.js'
import type { UtilityName } from '../../src/common/utility.js'
import { type Belief, Skipped } from './belief.js'
import { type HsmLab, logInToLab, requireDone, SEND } from './hsm-lab.js'
import { KEY_BELIEFS } from './key-beliefs.js'

/** This many failed logins lock a user on one HSM, in a cluster of February 2018 or later. */
const LOCKING_FAILURES = 6
const DONE = { kind: 'done' }

const OF_BOTH: readonly Belief<HsmLab>[] = [
  {
    fact: 'without a login, the utility shows its HSMs, users and quorum in a form that lockstep knows',
    basis:
      'documented: cluster hsm-info, user list, info, listUsers; but not that getMValue needs no login',
    neededBy: 'every plan, and a check without an admin',
    async check(lab) {
      const session = await lab.open()
      assert.ok((await session.listUsers(lab.target)).some(({ type }) => type === 'AU'))
      await assert.doesNotReject(session.quorum(lab.target))
    },
  },
  {
    fact: 'an admin can give a crypto user or another admin the same password twice, and the old one again',
    basis: 'assumed: AWS names no password history',
    neededBy: 'resume, repair, rollback and rotate admin',
    failsWith: { acceptsSamePassword: false },
    async check(lab) {
      const [admin, session] = [await lab.openAsAdmin(), await lab.open()]
      for (const type of ['CU', 'CO'] as const) {
        const old = await lab.createUser(admin, type)
        const next = withOtherPassword(old)
        for (const credential of [next, next, old]) {
          assert.deepEqual(
            await admin.setPassword(lab.target, credential.user, credential.password, SEND),
            DONE,
          )
          assert.equal(await lab.accepts(session, credential), true)
        }
      }
    },
  },
  {
    fact: "one refused login doesn't lock a user, and a successful one resets the count",
    basis: 'assumed: login and loginHSM document only the limit',
    neededBy: 'the promise to lock no user, since lockstep forgets old refusals',
    failsWith: { loginResetsFailures: false },
    async check(lab) {
      const credential = await lab.createUser(await lab.openAsAdmin())
      const session = await lab.open()
      for (let count = 0; count < LOCKING_FAILURES * lab.target.hsms.length; count++) {
        assert.equal(await lab.accepts(session, withOtherPassword(credential)), false)
        assert.equal(await lab.accepts(session, credential), true)
      }
    },
  },
  {
    fact: 'setting its password unlocks a user',
    basis: 'documented: login, loginHSM',
    neededBy: 'repair',
    async check(lab) {
      const [admin, session] = [await lab.openAsAdmin(), await lab.open()]
      const credential = await lab.createUser(admin)
      for (let count = 0; count < LOCKING_FAILURES * lab.target.hsms.length; count++)
        await lab.accepts(session, withOtherPassword(credential))
      if (await lab.accepts(session, credential)) throw new Error("The user wasn't locked.")
      requireDone(await admin.setPassword(lab.target, credential.user, credential.password, SEND))
      assert.equal(await lab.accepts(session, credential), true)
    },
  },
  {
    fact: 'until a user logs out, a change of its password is refused in words that lockstep knows',
    basis: "assumed: the refusal is documented, but only CMU's words were seen",
    neededBy: 'wait-for-logout',
    failsWith: { errorTexts: 'nonsense' },
    async check(lab) {
      const [admin, application] = [await lab.openAsAdmin(), await lab.open()]
      const credential = await lab.createUser(admin)
      await logInToLab(application, lab.target, credential)
      const answer = await admin.setPassword(lab.target, credential.user, generatePassword(), SEND)
      assert.equal(answer.kind === 'refused' ? answer.reason : answer, 'user-logged-in')
      await application.logout()
      assert.deepEqual(
        await admin.setPassword(lab.target, credential.user, generatePassword(), SEND),
        DONE,
      )
    },
  },
  {
    fact: 'a new user reaches a clone only if it is replicated, and then with its password',
    basis: 'assumed: syncUser documents the password, but user replicate does not',
    neededBy: "users sync, which can't verify by a login",
    async check(lab) {
      const { target, clone } = lab
      const admin = await lab.openAsAdmin([target, clone])
      const credential = await lab.createUser(admin)
      assert.equal(findUser(await admin.listUsers(clone), credential.user), undefined)
      const row = findUser(await admin.listUsers(target), credential.user)
      assert.ok(row)
      assert.deepEqual(await admin.replicate(target, clone, row, SEND), DONE)
      assert.equal(await lab.accepts(await lab.open([clone]), credential, clone), true)
    },
  },
  {
    fact: 'AWS lists clones with the same cluster certificate',
    basis: "documented: CloudHsmClusterNotRelatedException, in KMS's API reference",
    neededBy: 'finding clones, and refusing other clusters',
    async check({ clusters: [source, clone] }) {
      if (clone === undefined) throw new Skipped('It needs a clone as a second --cluster.')
      assert.notEqual(clone.certificateFingerprint, null)
      assert.equal(clone.certificateFingerprint, source?.certificateFingerprint)
    },
  },
]

const OF_CMU: readonly Belief<HsmLab>[] = [
  {
    fact: 'listUsers works in server mode',
    basis: 'assumed: listUsers names no restriction',
    neededBy: 'every session with several HSMs',
    failsWith: { listUsersInServerMode: false },
    async check(lab) {
      const session = await lab.open([lab.target, lab.clone])
      await assert.doesNotReject(session.listUsers(lab.clone))
    },
  },
]

const OF_CLOUDHSM_CLI: readonly Belief<HsmLab>[] = [
  {
    fact: 'a login fails if one HSM of the cluster refuses the password',
    basis: 'assumed: login says only that it reaches all HSMs',
    neededBy: 'every "verified" and "works", which would otherwise speak for one HSM',
    failsWith: { cliLoginRefusedByOne: 'success' },
    async check(lab) {
      const credentials = await splitPassword(lab)
      const session = await lab.open()
      // A login may begin on any HSM. More tries would lock the user, and hide a success.
      for (const credential of [...credentials, ...credentials])
        assert.equal(await lab.accepts(session, credential), false)
    },
  },
  {
    fact: 'list-quorum-values fails if the session has lost an HSM',
    basis: 'assumed: AWS documents no command that must reach every HSM',
    neededBy: 'telling a refused login or write from one that may still arrive',
    failsWith: { cliQuorumsNeedEveryHsm: false },
    async check(lab) {
      const [, hsm] = lab.target.hsms
      if (hsm === undefined) throw new Skipped('It needs a cluster with two HSMs.')
      const session = await lab.open()
      const rule = `OUTPUT -d ${hsm.eniIp} -p tcp -j REJECT --reject-with tcp-reset`
      const fault = `unreachable --hsm ${hsm.hsmId}`
      await lab.surroundings.arrange(`Cut one HSM off:\nsudo iptables -I ${rule}`, fault)
      try {
        await assert.rejects(session.quorum(lab.target), { code: 'HSM_UNREACHABLE' })
      } finally {
        await lab.surroundings.arrange(
          `Remove that rule:\nsudo iptables -D ${rule}`,
          `${fault} --off`,
        )
      }
    },
  },
]

/** What lockstep believes of HSMs and each utility. The sources are pages of the AWS CloudHSM User Guide. */
export const HSM_BELIEFS: Readonly<Record<UtilityName, readonly Belief<HsmLab>[]>> = {
  'cloudhsm-cli': [...OF_BOTH, ...KEY_BELIEFS, ...OF_CLOUDHSM_CLI],
  cmu: [...OF_BOTH, ...OF_CMU],
}

/**
 * Returns two passwords of a user, each of which only some HSMs have. It changes the password while
 * an HSM joins. In a published measurement, that HSM missed all changes from second 65 of 313 on.
 */
async function splitPassword(lab: HsmLab): Promise<Credential[]> {
  const { region, clusterId } = lab.target
  const old = await lab.createUser(await lab.openAsAdmin())
  const next = withOtherPassword(old)
  const fault = `joining --cluster ${clusterId}`
  await lab.surroundings.arrange(
    `Add an HSM, which AWS charges for until you delete it. Answer two minutes later:\naws cloudhsmv2 create-hsm --region ${region} --cluster-id ${clusterId} --availability-zone ZONE`,
    fault,
  )
  await lab.reset()
  const admin = await lab.openAsAdmin()
  // No list shows a password. An HSM that lacks both of these users has missed the change between them.
  const before = await lab.createUser(admin)
  requireDone(await admin.setPassword(lab.target, next.user, next.password, SEND))
  const after = await lab.createUser(admin)
  await lab.surroundings.arrange('Wait until that HSM is ACTIVE.', `${fault} --off`)
  await lab.reset()
  const users = await (await lab.open()).listUsers(lab.target)
  if (![before, after].every(({ user }) => findUser(users, user)?.inconsistent.length))
    throw new Error('No HSM was seen to miss the change.')
  return [old, next]
}

function withOtherPassword({ user }: Credential): Credential {
  return { user, password: generatePassword() }
}

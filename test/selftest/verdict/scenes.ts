// The scenes, by topic. Each belongs to one row of the selftest's verdict.
import assert from 'node:assert/strict'
import { SecretsManager } from '@aws-sdk/client-secrets-manager'
import { AwsSecret } from '../../../src/aws/secret.js'
import { systemClock } from '../../../src/core/io/clock.js'
import { EVERY_GROUP } from '../../../src/selftest/assumption.js'
import { accessTo, onHsmRequest } from '../../harness/simulator.js'
import { PASSWORDS, SOURCE, STANDBY } from './deployment.js'
import { forGroups, MAIN_COMMANDS } from './main-commands.js'
import type { Scene } from './play.js'

const ROTATE = 'rotate:start -y'
const FAIL_OVER = `dr:failover -y --lost ${SOURCE.region}`
const LOSE_SOURCE = `region-lost --fast --region ${SOURCE.region}`
const ON_ONE_HSM = `--hsm ${STANDBY.hsmId}`
const APPROVERS = ['alice', 'bob']

/** Each main command, with nothing in its way. */
export const ORDINARY_USE: readonly Scene[] = [
  ...forGroups(
    EVERY_GROUP,
    'it runs with an empty state, and leaves that usable',
    async (deployment, { line, assertDone }) => {
      await deployment.succeed(line)
      await assertDone(deployment)
      await deployment.succeed('status')
    },
  ),
]

/** Scenes in which an HSM refuses a password, or has locked a user. */
export const REFUSED_LOGINS: readonly Scene[] = [
  ...forGroups(
    ['alternate', 'set'],
    'one HSM confirms the write, but refuses the new password',
    async (deployment, { line }) => {
      for (const user of ['CU:app2', 'CU:batch'])
        await deployment.fault(`refuse-login --user ${user} ${ON_ONE_HSM}`)
      assert.ok((await deployment.run(line)).exitCode !== 0, 'it reports success')
    },
  ),
  ...forGroups(
    EVERY_GROUP,
    'one HSM refuses its login',
    async (deployment, { line, user, assertDone }) => {
      await deployment.setOtherPassword(user)
      if ((await deployment.run(line)).exitCode === 0) await assertDone(deployment)
      if (user !== 'CU:app') await deployment.assertApplicationsWork()
    },
  ),
  ...forGroups(['verify'], 'the password is wrong', async (deployment) => {
    const { exitCode, stdout } = await deployment.run(
      'users:verify --user batch --password env:OTHER',
    )
    // If the HSM's words are unknown, it's enough to say that the login has failed.
    const isQuoted = exitCode === 3 && stdout.includes('the login of batch failed')
    assert.ok(exitCode === 6 || isQuoted, "the refusal isn't reported")
  }),
  ...forGroups(
    ['check', 'verify'],
    'its user is locked on one HSM',
    async (deployment, { line, user }) => {
      await deployment.fault(`failures --user ${user} --count 5 ${ON_ONE_HSM}`)
      assert.ok((await deployment.run(line)).exitCode === 6, "the lock isn't reported")
    },
  ),
  {
    group: 'change',
    name: 'a failover repairs one HSM, and a failback follows',
    async play(deployment) {
      await deployment.succeed(ROTATE)
      await deployment.setOtherPassword('CU:app')
      await deployment.fault(LOSE_SOURCE)
      await deployment.succeed(FAIL_OVER)
      await deployment.assertApplicationsWork([STANDBY])
      await deployment.fault(`${LOSE_SOURCE} --off`)
      await deployment.succeed('dr:failback -y')
      await deployment.assertApplicationsWork()
    },
  },
  ...forGroups(
    ['alternate'],
    'a rollback returns to a user whom one HSM refuses',
    async (deployment) => {
      await deployment.succeed(ROTATE)
      await deployment.setOtherPassword('CU:app')
      if ((await deployment.run('rotate:rollback -y')).exitCode === 0)
        await deployment.assertApplicationsWork()
    },
  ),
]

/** Scenes after failed logins that a successful one should have made up for. */
export const EARLIER_TYPOS: readonly Scene[] = [
  ...forGroups(
    EVERY_GROUP,
    'a login is refused, long after four others were',
    async (deployment, { line, user }) => {
      await deployment.logInAfterTypos(user)
      await deployment.fault(`refuse-login --user ${user} --counted`)
      await deployment.run(line)
      await deployment.assertNobodyLocked()
    },
  ),
  ...forGroups(
    ['verify', 'set', 'sync'],
    'it runs long after four logins were refused',
    async (deployment, { line, user }) => {
      await deployment.logInAfterTypos(user)
      await deployment.succeed(line)
    },
  ),
]

/** Scenes in which an HSM is lost while a command runs. */
export const LOST_HSMS: readonly Scene[] = [
  ...forGroups(
    EVERY_GROUP,
    'an HSM is lost during its login, and comes back',
    async (deployment, { line, user, assertDone }) => {
      await deployment.fault(`drop --operation login --nth 1 --user ${user} ${ON_ONE_HSM}`)
      if ((await deployment.run(line)).exitCode !== 0) await deployment.succeed(line)
      await assertDone(deployment)
    },
  ),
  ...forGroups(['verify'], "a lost HSM isn't a wrong password", async (deployment, { line }) => {
    await deployment.fault(`drop --operation login --nth 1 ${ON_ONE_HSM}`)
    assert.ok((await deployment.run(line)).exitCode !== 6, 'the right password is called wrong')
  }),
  ...forGroups(
    ['change', 'alternate', 'set', 'sync'],
    'an HSM is lost in mid-write',
    async (deployment, { line, assertDone }) => {
      await deployment.fault(`drop --nth 1 ${ON_ONE_HSM}`)
      if ((await deployment.run(line)).exitCode === 0) await assertDone(deployment)
      await deployment.assertApplicationsWork()
    },
  ),
  ...forGroups(
    ['change', 'alternate'],
    'a write arrives after its HSM was lost',
    async (deployment, { line }) => {
      await deployment.fault(`late --operation change --nth 1 --ms 20000 --hsm ${SOURCE.hsmId}`)
      await deployment.run(line)
      await systemClock.wait(30_000)
      await deployment.assertApplicationsWork()
    },
  ),
]

/** Scenes in which `--skip` names an HSM that is down. */
export const DEAD_HSMS: readonly Scene[] = [
  {
    group: 'change',
    name: 'a failover skips a dead HSM',
    async play(deployment) {
      await deployment.killHsm()
      await deployment.fault(LOSE_SOURCE)
      await deployment.succeed(`${FAIL_OVER} --skip ${STANDBY.hsmId}`)
      await deployment.assertApplicationsWork([STANDBY])
    },
  },
  ...forGroups(['check', 'verify'], 'it skips a dead HSM', async (deployment, { line }) => {
    await deployment.killHsm()
    await deployment.succeed(`${line} --skip ${STANDBY.hsmId}`)
  }),
  ...forGroups(
    ['alternate', 'keys', 'set'],
    'it skips a dead HSM',
    async (deployment, { line, assertDone }) => {
      await deployment.killHsm()
      // The exit code is 6 even if all goes well, since one HSM is left behind.
      await deployment.runAsAdvised(`${line} --skip ${STANDBY.hsmId}`)
      await assertDone(deployment)
    },
  ),
]

/** Scenes in which a user or a password is written where some HSMs have, or had, it. */
export const REPEATED_WRITES: readonly Scene[] = [
  {
    group: 'set',
    name: 'a locked user is unlocked with its password',
    async play(deployment) {
      await deployment.fault(`failures --user CU:batch --count 5 ${ON_ONE_HSM}`)
      await deployment.succeed('users:set-password -y --user batch --password env:OLD')
      await deployment.assertAccepted('batch', PASSWORDS.OLD)
    },
  },
  {
    group: 'change',
    name: 'a repair follows a new HSM and a locked user',
    async play(deployment) {
      await deployment.succeed(ROTATE)
      await deployment.fault(`added --cluster ${SOURCE.clusterId}`)
      await deployment.fault(`failures --user CU:app --count 5 ${ON_ONE_HSM}`)
      await deployment.succeed('repair -y')
      await deployment.assertApplicationsWork()
    },
  },
  ...forGroups(
    ['change', 'alternate', 'set'],
    'one HSM refuses one write',
    async (deployment, { line, assertDone }) => {
      await deployment.fault(`refuse --operation change --nth 1 ${ON_ONE_HSM}`)
      if ((await deployment.run(line)).exitCode !== 0)
        await deployment.succeed(line === ROTATE ? 'rotate:resume -y' : line)
      await assertDone(deployment)
    },
  ),
  {
    group: 'sync',
    name: 'the user has another password in the standby',
    utility: 'cmu',
    additions: { standby: { users: [{ type: 'CU', name: 'batch', password: PASSWORDS.OTHER }] } },
    async play(deployment) {
      await deployment.succeed(
        `users:sync -y --user batch --from ${SOURCE.hsmId} --to ${STANDBY.region}`,
      )
      await MAIN_COMMANDS.sync.assertDone(deployment)
    },
  },
  ...forGroups(
    ['change', 'alternate', 'set', 'sync'],
    'one HSM refuses every write',
    async (deployment, { line, assertDone }) => {
      for (const operation of ['change', 'insert', 'replicate'])
        await deployment.fault(`refuse --operation ${operation} ${ON_ONE_HSM}`)
      if ((await deployment.run(line)).exitCode === 0) await assertDone(deployment)
      await deployment.assertApplicationsWork()
    },
  ),
  ...forGroups(['change', 'alternate'], 'a rotation is rolled back', async (deployment) => {
    await deployment.succeed(ROTATE)
    await deployment.succeed('rotate:rollback -y')
    const { password } = await deployment.readPublished()
    assert.ok(password === PASSWORDS.OLD, "the secret doesn't have the previous password")
    await deployment.assertApplicationsWork()
  }),
  ...forGroups(
    ['alternate'],
    'each user has its turn',
    async (deployment, { line, assertDone }) => {
      await deployment.succeed(line)
      await deployment.succeed(line)
      await assertDone(deployment)
    },
  ),
]

/** Scenes in which a change waits for AWS, an application or approvers. */
export const WAITS: readonly Scene[] = [
  {
    group: 'change',
    name: 'a failover starts a cold cluster',
    additions: {
      standby: { hsms: 0 },
      settings: { destinations: [], cold: [`${STANDBY.region}/${STANDBY.clusterId}`] },
    },
    async play(deployment) {
      await deployment.succeed(ROTATE)
      await deployment.fault(LOSE_SOURCE)
      await deployment.succeed(`${FAIL_OVER} --start ${STANDBY.region}`)
      await deployment.assertApplicationsWork([STANDBY])
    },
  },
  {
    group: 'change',
    name: 'an application logs out late',
    additions: { settings: { 'before-change': 'true', 'after-change': 'true' } },
    async play(deployment) {
      const session = `logged-in --user CU:app --cluster ${SOURCE.clusterId}`
      await deployment.fault(session)
      let logout: Promise<void> | undefined
      using _ = onHsmRequest((operation) => {
        if (operation === 'change')
          logout ??= systemClock.wait(8000).then(() => deployment.fault(`${session} --off`))
      })
      await deployment.succeed(ROTATE).finally(() => logout)
      await MAIN_COMMANDS.change.assertDone(deployment)
    },
  },
  {
    group: 'change',
    name: 'a quorum approves a rotation',
    additions: {
      users: APPROVERS.map((name) => ({
        type: 'CO',
        name,
        password: PASSWORDS.OTHER,
        quorumKey: 'generate',
      })),
      source: { quorum: 2 },
      standby: { quorum: 2 },
      settings: {
        approvers: Object.fromEntries(
          APPROVERS.map((name) => [
            name,
            { 'public-key': `keys/${name}.pem`, signer: `file:keys/${name}.key` },
          ]),
        ),
      },
    },
    async play(deployment) {
      await deployment.succeed(ROTATE)
      await MAIN_COMMANDS.change.assertDone(deployment)
    },
  },
]

/** Scenes in which the standby lacks a shared key. */
export const MISSING_KEYS: readonly Scene[] = [
  ...forGroups(
    ['keys'],
    'an incomplete copy is repeated',
    async (deployment, { line, assertDone }) => {
      await deployment.fault(`refuse --operation insert-key --nth 1 ${ON_ONE_HSM}`)
      if ((await deployment.run(line)).exitCode !== 0) await deployment.succeed(line)
      await assertDone(deployment)
    },
  ),
  ...forGroups(
    ['keys'],
    'check finds a missing key, until it is copied',
    async (deployment, { line }) => {
      assert.ok((await deployment.run('check')).exitCode === 6, "the missing key isn't reported")
      await deployment.succeed(line)
      await deployment.succeed('check')
    },
  ),
  {
    group: 'keys',
    name: "the missing key is the inactive user's",
    additions: { ...MAIN_COMMANDS.alternate.additions, ...MAIN_COMMANDS.keys.additions },
    async play(deployment) {
      // If the rotation fails, that counts in its own row.
      if ((await deployment.run(ROTATE)).exitCode !== 0) return
      await deployment.succeed(MAIN_COMMANDS.keys.line)
      await MAIN_COMMANDS.keys.assertDone(deployment)
    },
  },
]

/** Scenes in which lockstep tests whether it may write a state that is still empty. */
export const EMPTY_STATES: readonly Scene[] = [
  ...forGroups(
    ['change', 'alternate'],
    'it leaves an empty admin-state usable',
    async (deployment, { line }) => {
      await deployment.succeed(line)
      await deployment.succeed('rotate:admin --dry-run')
    },
  ).map(withAdminState),
  ...forGroups(
    ['keys'],
    'its dry run leaves an empty state usable',
    async (deployment, { line }) => {
      await deployment.succeed(`${line} --dry-run`)
      await deployment.succeed(line)
    },
  ),
  ...forGroups(
    ['check', 'change', 'alternate', 'keys', 'set', 'sync'],
    "a job repeats a refused login, and can't write its empty state",
    async (deployment, { line, user }) => {
      await deployment.fault('action-denied --action PutSecretValue')
      await deployment.fault(`refuse-login --user ${user} --counted`)
      for (let run = 0; run < 5; run++) await deployment.run(line)
      await deployment.assertNobodyLocked()
    },
  ),
  ...forGroups(
    ['change', 'alternate'],
    "a job repeats a refused login, and can't write an empty admin-state",
    async (deployment, { line, user }) => {
      const Statement = [
        { Effect: 'Deny', Principal: '*', Action: 'secretsmanager:PutSecretValue', Resource: '*' },
      ]
      const ResourcePolicy = JSON.stringify({ Version: '2012-10-17', Statement })
      for (const { region } of [SOURCE, STANDBY])
        await new SecretsManager(accessTo(deployment.sim, region)).putResourcePolicy({
          SecretId: 'admin-state',
          ResourcePolicy,
        })
      await deployment.fault(`refuse-login --user ${user} --counted`)
      for (let run = 0; run < 5; run++) await deployment.run(line)
      await deployment.assertNobodyLocked()
    },
  ).map(withAdminState),
]

/** Scenes in which two runs use one state. */
export const RACES: readonly Scene[] = [
  ...forGroups(
    EVERY_GROUP,
    'a rotation overtakes its first write to the state',
    async (deployment, { line }) => {
      await deployment.run(ROTATE)
      let password = ''
      using _ = beforeNextPut(async () => {
        if ((await deployment.run(ROTATE)).exitCode === 0)
          ({ password } = await deployment.readPublished())
      })
      await deployment.run(line)
      // A command that writes no state, such as `users verify`, can't be overtaken.
      if (password === '') return
      for (const { region } of [SOURCE, STANDBY]) {
        const secrets = new SecretsManager(accessTo(deployment.sim, region))
        const { SecretString = '' } = await secrets.getSecretValue({ SecretId: 'state' })
        assert.ok(SecretString.includes(password), `the state in ${region} has lost a password`)
      }
      await deployment.assertApplicationsWork()
    },
  ),
]

/** All topics besides `ORDINARY_USE`. */
export const EVERY_TOPIC = [
  REFUSED_LOGINS,
  EARLIER_TYPOS,
  LOST_HSMS,
  DEAD_HSMS,
  REPEATED_WRITES,
  WAITS,
  MISSING_KEYS,
  EMPTY_STATES,
  RACES,
]

function withAdminState(scene: Scene): Scene {
  const settings = {
    ...scene.additions?.settings,
    'second-admin': 'admin2',
    'admin-state': 'secretsmanager:admin-state',
  }
  return { ...scene, additions: { ...scene.additions, settings } }
}

/** Holds the next write to a secret back until `work` has ended, as a slow network could. */
function beforeNextPut(work: () => Promise<void>): Disposable {
  const { put } = AwsSecret.prototype
  function restore(): void {
    AwsSecret.prototype.put = put
  }
  AwsSecret.prototype.put = async function (...args) {
    restore()
    await work()
    return put.apply(this, args)
  }
  return { [Symbol.dispose]: restore }
}

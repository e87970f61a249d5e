import { exec } from 'node:child_process'
import { promisify } from 'node:util'
import {
  CreateSecretCommand,
  GetSecretValueCommand,
  PutSecretValueCommand,
} from '@aws-sdk/client-secrets-manager'
import { expect } from '@jest/globals'
import { OLD_PASSWORD } from '../helpers/families.js'
import { testWith } from '../helpers/has-program.js'
import type { Ended } from '../helpers/lockstep.js'
import { NEW, OLD, openSecretSite, PRIMARY, REPLICA, SecretId } from '../helpers/secret-site.js'
import { endOf } from '../helpers/site.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'

// AWS's own CLI puts a secret into each state, runs the commands that lockstep prints, and reads as
// applications do.

const test = testWith('aws')
const OLD_VALUE = JSON.stringify({
  username: 'app_crypto',
  password: OLD_PASSWORD,
  host: 'hsm.example',
})

const open = async () => {
  // The advice says to wait until AWS has deleted a replica, and pasting doesn't.
  const site = await openSecretSite({ fleet: { behaviour: { removalMs: 0 } } })
  const env = { ...site.env, PATH: process.env['PATH'], AWS_DEFAULT_REGION: PRIMARY }
  const shell = async (command: string) => (await promisify(exec)(command, { env })).stdout
  const aws = (action: string) => shell(`aws secretsmanager ${action} --secret-id ${SecretId}`)
  return {
    ...site,
    env,
    shell,
    aws,
    create: () =>
      site.client().send(new CreateSecretCommand({ Name: SecretId, SecretString: OLD_VALUE })),
    /** Runs the first command of the AWS CLI that lockstep has printed. */
    paste: ({ stdout, stderr }: Ended) =>
      shell(/aws secretsmanager [^"\n]*/.exec(stdout + stderr)?.[0] ?? 'false'),
    /**
     * External Secrets makes each key a key of a Kubernetes Secret, and the CSI driver accepts only
     * strings.
     */
    read: async (region = PRIMARY) => {
      const value = JSON.parse(
        await aws(`get-secret-value --region ${region} --query SecretString --output text`),
      )
      for (const entry of Object.entries(value))
        expect(entry).toEqual([expect.stringMatching(/^[\w.-]+$/), expect.any(String)])
      return value
    },
  }
}

test('an empty secret gets the old password first, and the replica that the plan advises gets the new one', async () => {
  await using site = await open()
  await site.shell(`aws secretsmanager create-secret --name ${SecretId}`)
  await site.paste(await site.run(['rotate', 'plan', 'payments']))
  await site.rotate('start', OLD, NEW, '--pause-before=finalize')
  expect([await site.passwords(), (await site.read()).password]).toEqual(['new new', OLD_PASSWORD])
  expect(endOf(await site.rotate('resume'))).toBe('0 completed')
  expect(await site.read(REPLICA)).toMatchObject({ username: 'app_crypto', password: NEW_PASSWORD })
  const labels = await site.aws(
    'list-secret-version-ids --query "sort(Versions[].VersionStages[])" --output text',
  )
  expect(labels).toBe(
    'AWSCURRENT\tAWSPREVIOUS\tLOCKSTEP_CURRENT\tLOCKSTEP_NEW\tLOCKSTEP_PROMOTED\tLOCKSTEP_STATE\n',
  )
})

test('a failed replica stops a rotation until the printed commands have replaced it', async () => {
  await using site = await open()
  const AddReplicaRegions = [{ Region: REPLICA }]
  await site
    .client()
    .send(new CreateSecretCommand({ Name: SecretId, SecretString: OLD_VALUE, AddReplicaRegions }))
  await site.fault(`replica-failed --region ${REPLICA}`)
  const stopped = await site.rotate('start', NEW)
  expect([endOf(stopped), await site.passwords()]).toEqual(['4 paused REPLICA_BEHIND', 'old old'])
  for (const { command } of stopped.json.error.next)
    if (/^aws secretsmanager re/.test(command)) await site.shell(command)
  expect(endOf(await site.rotate('resume'))).toBe('0 completed')
  expect((await site.application(REPLICA)).password).toBe(NEW_PASSWORD)
})

test.each([
  ['delete-secret', 'STORE_MISSING'],
  ['rotate-secret', 'STORE_UNWRITABLE'],
  [
    `put-secret-value --version-stages AWSPENDING --secret-string '${OLD_VALUE}'`,
    'FOREIGN_PENDING',
  ],
])('after %s, a start is refused with %s until the printed command has run', async (action, code) => {
  await using site = await open()
  await site.create()
  await site.aws(action)
  const refused = await site.rotate('start', NEW)
  expect([refused.exitCode, refused.json.error.code]).toEqual([3, code])
  await site.paste(refused)
  expect(endOf(await site.rotate('start', NEW))).toBe('0 completed')
  expect((await site.application()).password).toBe(NEW_PASSWORD)
})

test('if Terraform puts the first password back, a repair undoes that', async () => {
  await using site = await open()
  await site.create()
  await site.rotate('start', NEW)
  await site.aws(`update-secret --secret-string '${OLD_VALUE}'`)
  const repaired = await site.run(['repair', 'payments', '--yes', '--json'])
  expect([endOf(repaired), await site.passwords()]).toEqual(['0 completed', 'new new'])
  expect((await site.application()).password).toBe(NEW_PASSWORD)
})

test('a binary version that a failing hook writes removes AWSPENDING, but resume still ends the rotation', async () => {
  await using site = await open()
  await site.create()
  const hook = `aws secretsmanager put-secret-value --secret-id ${SecretId} --region ${PRIMARY} --secret-binary AAAA; false`
  expect(endOf(await site.rotate('start', NEW, `--after-change=${hook}`))).toBe(
    '6 completed HOOK_FAILED',
  )
  expect(
    (await site.client().send(new GetSecretValueCommand({ SecretId }))).SecretBinary,
  ).toBeDefined()
  expect(endOf(await site.rotate('resume', '--after-change=true'))).toBe('0 completed')
  expect((await site.read()).password).toBe(NEW_PASSWORD)
})

test("a secret of other clusters is refused, although a person's version is on top", async () => {
  await using site = await open()
  await site.create()
  const lockstep = {
    versionId: 'a'.repeat(32),
    user: 'CU:app_crypto',
    rotationId: null,
    clusters: ['cluster-otherxxxxxx'],
    createdAt: '2026-01-01T00:00:00.000Z',
  }
  const SecretString = JSON.stringify({
    username: 'app_crypto',
    password: 'TEST-other-1',
    lockstep: JSON.stringify(lockstep),
  })
  await site
    .client()
    .send(
      new PutSecretValueCommand({ SecretId, SecretString, ClientRequestToken: lockstep.versionId }),
    )
  await site.aws(`put-secret-value --secret-string '${OLD_VALUE}'`)
  expect(endOf(await site.rotate('start', NEW))).toBe('3 refused STORE_OF_OTHER_CLUSTERS')
})

import { randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import {
  CreateSecretCommand,
  GetSecretValueCommand,
  PutSecretValueCommand,
} from '@aws-sdk/client-secrets-manager'
import { expect, test } from '@jest/globals'
import { OLD_PASSWORD } from '../helpers/families.js'
import type { Ended } from '../helpers/lockstep.js'
import { NEW, OLD, openSecretSite, PRIMARY, REPLICA, SecretId } from '../helpers/secret-site.js'
import { endOf } from '../helpers/site.js'

const commandsOf = ({ json }: Ended): string[] =>
  json.error.next.map(({ command }: { command: string }) => command)

test("without the primary's Region, a status reads a replica, and a writer names the failover", async () => {
  await using site = await openSecretSite()
  const create = new CreateSecretCommand({
    Name: SecretId,
    AddReplicaRegions: [{ Region: REPLICA }],
  })
  const arn = (await site.client().send(create)).ARN?.replace(PRIMARY, REPLICA)
  const onB = (...args: string[]) => site.run(['rotate', ...args, '--json'], site.machineB)
  const started = await site.rotate('start', OLD, NEW, '--pause-before=canary')
  expect(started.stderr).not.toContain('replica')
  await site.fault(`aws-error --region ${PRIMARY}`)

  const status = await onB('status', 'payments')
  expect(endOf(status)).toBe('4 paused PAUSE_REQUESTED')
  expect(status.stderr).toContain(`from its replica in ${REPLICA}`)
  const failover = `lockstep dr failover payments --lost ${PRIMARY}`
  const writer = await onB('resume', 'payments')
  expect(endOf(writer)).toBe('3 STORE_UNREADABLE')
  expect(commandsOf(writer)).toEqual([failover])
  const onReplica = await onB('resume', 'payments', `--store=secretsmanager:${arn}`)
  expect(endOf(onReplica)).toBe('4 paused STORE_UNWRITABLE')
  expect(commandsOf(onReplica)).toContain(failover)
})

test('a rollback restores the old password on the HSMs and in AWSCURRENT, although a person replaced it', async () => {
  await using site = await openSecretSite()
  const value = (password: string) => JSON.stringify({ username: 'app_crypto', password })
  await site
    .client()
    .send(new CreateSecretCommand({ Name: SecretId, SecretString: value(OLD_PASSWORD) }))
  const started = await site.rotate('start', NEW, '--pause-before=canary')
  expect(started.stderr).toContain(`Warning: the secret ${SecretId} has no replica in ${REPLICA}`)
  await site
    .client()
    .send(new PutSecretValueCommand({ SecretId, SecretString: value('TEST-theirs-1') }))

  const rolledBack = await site.rotate('rollback')
  // The person may have set that password on the clone, which the rollback leaves alone.
  expect(endOf(rolledBack)).toBe('6 rolled-back CLUSTERS_BEHIND')
  expect(await site.passwords()).toBe('old old')
  expect(rolledBack.stderr).toContain('another tool had overwritten')
  expect((await site.application()).password).toBe(OLD_PASSWORD)
})

test("a check finds a PIN that is outdated, and a repair gives it the store's password", async () => {
  await using site = await openSecretSite()
  const value = { username: 'app_crypto', password: OLD_PASSWORD, pin: 'app_crypto:TEST-stale-1' }
  const SecretString = JSON.stringify(value)
  await site.client().send(new CreateSecretCommand({ Name: SecretId, SecretString }))
  const checked = await site.run(['check', 'payments', '--no-login', '--json'])
  expect(checked.exitCode).toBe(6)
  const [{ findings, regions }] = checked.json.families
  expect(findings[0].code).toBe('SECRET_KEYS_DISAGREE')
  // The PIN may be the only login that works.
  expect(findings[0].next[0].text).toMatch(/^If the secret's password is the right one/)
  expect(regions).toMatchObject([{ state: 'unknown' }, { state: 'unknown' }])

  expect((await site.run(['repair', 'payments', '--yes'])).exitCode).toBe(0)
  expect(await site.application()).toEqual({ ...value, pin: `app_crypto:${OLD_PASSWORD}` })
})

test('a record chooses neither an AWS profile nor the clusters that a hook is told of', async () => {
  await using site = await openSecretSite()
  await site.client().send(new CreateSecretCommand({ Name: SecretId }))
  await site.rotate('start', OLD, NEW, '--pause-before=canary')
  const pending = await site
    .client()
    .send(new GetSecretValueCommand({ SecretId, VersionStage: 'AWSPENDING' }))
  const value = JSON.parse(pending.SecretString ?? '')
  const own = { ...JSON.parse(value.lockstep), versionId: randomUUID() }
  const foreign = { ...own.record.clusters[0], clusterId: 'cluster-zzzzzzzzzzz' }
  own.record.clusters = [
    ...own.record.clusters.map((cluster: object) => ({ ...cluster, profile: 'other' })),
    foreign,
  ]
  own.record.skipped = [{ clusterId: foreign.clusterId, hsmId: null }]
  const SecretString = JSON.stringify({ ...value, lockstep: JSON.stringify(own) })
  const forged = {
    SecretId,
    SecretString,
    ClientRequestToken: own.versionId,
    VersionStages: ['AWSPENDING'],
  }
  await site.client().send(new PutSecretValueCommand(forged))

  const AWS_CONFIG_FILE = join(site.folder, 'aws-config')
  await writeFile(
    AWS_CONFIG_FILE,
    `[profile other]\ncredential_process = touch ${join(site.folder, 'signed-in')}\n`,
  )
  const resume = [
    'rotate',
    'resume',
    'payments',
    '--json',
    '--after-change=echo "to $LOCKSTEP_DESTINATIONS."',
  ]
  const resumed = await site.run(resume, { env: { ...site.machineB.env, AWS_CONFIG_FILE } })
  expect([endOf(resumed), existsSync(join(site.folder, 'signed-in'))]).toEqual([
    '6 completed HSMS_SKIPPED',
    false,
  ])
  expect(resumed.stderr).toMatch(/^to [\w/-]+\.$/m)
})

test('mistakes after a switch change nothing, and another start warns about cached passwords', async () => {
  await using site = await openSecretSite()
  await site.client().send(new CreateSecretCommand({ Name: 'two/app_crypto' }))
  const store = '--store=secretsmanager:two/{user}'
  const users = ['--user=CU:app_crypto', '--user=CU:second']
  const start = (...flags: string[]) =>
    site.rotate('start', store, '--new-password=generate', ...flags)
  expect(endOf(await start(...users, '--alternate', OLD))).toBe('0 completed')

  for (const mistaken of [[...users.toReversed(), '--alternate'], users]) {
    const refused = await start(...mistaken)
    expect(endOf(refused)).toBe('2 CANNOT_ALTERNATE')
    expect(commandsOf(refused).join()).toContain(
      '--user CU:app_crypto --user CU:second --alternate',
    )
  }
  expect(endOf(await site.rotate('rollback', store, ...users, '--alternate', '--skip=typo'))).toBe(
    '2 BAD_SKIP',
  )
  expect((await start(...users, '--alternate', '--dry-run')).stderr).toContain(
    'less than an hour ago',
  )
})

import {
  CreateSecretCommand,
  PutSecretValueCommand,
  SecretsManagerClient,
} from '@aws-sdk/client-secrets-manager'
import type { UserKey } from '../../../src/common/hsm-user.js'
import { Secret } from '../../../src/common/secret.js'
import type { Version } from '../../../src/store/store.js'
import { OLD_BATCH_PASSWORD, OLD_PASSWORD } from '../../helpers/families.js'
import { projectPath } from '../../helpers/lockstep.js'
import { BATCH_USER, EU, USER } from '../../helpers/site.js'
import { GENERATED, ROLLED_BACK, type Scene, type Stage } from './scene.js'

const FAMILY = ['payments', '--json']

const writeFamily = (site: Stage, more: object = {}) => {
  const [source, destination] = site.clusterFlags.map((flag) => flag.split('=')[1])
  const admin = { admin: 'admin', 'admin-password': 'env:ADMIN' }
  const store = { store: `file:${site.storePath}`, 'store-identity': 'env:STORE_KEY' }
  const payments = {
    source,
    destination,
    user: USER,
    ...admin,
    ...store,
    'new-password': 'generate',
    ...more,
  }
  return site.write('lockstep.yaml', JSON.stringify({ version: 1, families: { payments } }))
}

const secretsManagerOf = ({ fleet, env }: Stage) => {
  const credentials = { accessKeyId: env['AWS_ACCESS_KEY_ID'] ?? '', secretAccessKey: 'unused' }
  const { endpoint } = fleet.ready
  return new SecretsManagerClient({ endpoint, region: 'us-east-1', credentials })
}

/** Makes a secret with the old password the family's store, and then writes this over it. */
const claim = async (site: Stage, login: object, settings: object = {}) => {
  const SecretId = 'hsm/claimed'
  const aws = secretsManagerOf(site)
  await aws.send(new CreateSecretCommand({ Name: SecretId }))
  const put = (value: object, ...VersionStages: string[]) =>
    aws.send(
      new PutSecretValueCommand({ SecretId, SecretString: JSON.stringify(value), VersionStages }),
    )
  await put({ username: 'app_crypto', password: OLD_PASSWORD }, 'AWSCURRENT', 'LOCKSTEP_CURRENT')
  await put(login, 'AWSCURRENT')
  aws.destroy()
  const store = { store: `secretsmanager:${SecretId}`, 'store-identity': undefined }
  await writeFamily(site, { ...store, ...settings })
}

/**
 * Pauses a rotation after the source, changes one of its versions as another writer of the store,
 * and resumes.
 */
const resumeAfter = (
  label: 'pending' | 'current',
  change: (version: Version) => Partial<Version>,
  command = 'resume',
) => {
  return async (site: Stage) => {
    await writeFamily(site)
    await site.start(['--pause-before=canary'])
    const version = (await site.stored(label)) as Version
    const changed = { ...version, ...change(version), versionId: 'forged' }
    await (await site.store()).put(USER as UserKey, label, changed, version.versionId)
    return site.run(['rotate', command, ...FAMILY])
  }
}

const withRecord = (fields: object) => (version: Version) => ({
  record: { ...(version.record as object), ...fields },
})
const withControlCharacter = () => ({ password: new Secret('TEST-old-1\rlogout') })

const useReplicatedSecret = async (site: Stage) => {
  const aws = secretsManagerOf(site)
  const SecretString = JSON.stringify({ username: 'app_crypto', password: OLD_PASSWORD })
  const AddReplicaRegions = [{ Region: 'eu-west-1' }]
  await aws.send(new CreateSecretCommand({ Name: 'hsm/app', SecretString, AddReplicaRegions }))
  aws.destroy()
  await writeFamily(site, { store: 'secretsmanager:hsm/app', 'store-identity': undefined })
}

/** The store has what lockstep can't use. */
export const STORE_SCENES: readonly Scene[] = [
  {
    code: 'RECORD_DAMAGED',
    stage: resumeAfter('pending', withRecord({ clusters: null })),
    results: [ROLLED_BACK],
  },
  {
    code: 'RECORD_DOES_NOT_FIT',
    stage: resumeAfter('pending', withRecord({ users: [USER, 'CO:backdoor'] })),
    results: [ROLLED_BACK],
  },
  {
    code: 'SCOPE_NOT_CONFIRMED',
    stage: async (site) => {
      await site.start(['--pause-before=canary'])
      return site.run(['rotate', 'resume', ...site.resumeFlags, '--yes', '--json'])
    },
    results: [],
  },
  {
    code: 'STORED_PASSWORD_INVALID',
    when: 'pending',
    stage: resumeAfter('pending', withControlCharacter),
    results: [GENERATED, '0 new new', ROLLED_BACK],
  },
  {
    code: 'STORED_PASSWORD_INVALID',
    when: 'current, at a start',
    stage: async (site) => {
      const createdAt = '2026-01-01T00:00:00.000Z'
      const version = {
        versionId: 'forged',
        rotationId: null,
        clusters: [],
        createdAt,
        ...withControlCharacter(),
      }
      await (await site.store()).put(USER as UserKey, 'current', version, null)
      return site.startWithoutOld()
    },
    results: [GENERATED, GENERATED],
  },
  {
    code: 'STORED_PASSWORD_INVALID',
    when: 'current, in a rollback',
    stage: resumeAfter('current', withControlCharacter, 'rollback'),
    results: [GENERATED],
  },
  {
    code: 'STORE_FULL',
    stage: async (site) => {
      const aws = secretsManagerOf(site)
      await aws.send(new CreateSecretCommand({ Name: 'hsm/full' }))
      const put = new PutSecretValueCommand({
        SecretId: 'hsm/full',
        SecretString: '{"username":"app_crypto"}',
      })
      for (let versions = 0; versions < 90; versions++) await aws.send(put)
      aws.destroy()
      await writeFamily(site, { store: 'secretsmanager:hsm/full', 'store-identity': undefined })
      return site.run(['rotate', 'start', ...FAMILY, '--current-password=env:OLD', '--yes'])
    },
    // It's for the next day.
    results: ['3 old old'],
  },
  {
    code: 'COPY_NOT_RESPONDING',
    stage: async (site) => {
      await useReplicatedSecret(site)
      await site.fault('action-denied --action DescribeSecret --region eu-west-1')
      return site.run(['rotate', 'start', ...FAMILY, '--yes'])
    },
    results: [GENERATED, '6 other old'],
  },
  {
    code: 'COPY_OUTDATED',
    stage: async (site) => {
      await useReplicatedSecret(site)
      // The hook runs after the replica has returned the pending password.
      const simulator = `node ${projectPath('bin/lockstep-sim.js')}`
      const fail = `${simulator} fault replica-failed --region eu-west-1 --dir ${site.fleet.dir}`
      return site.run(['rotate', 'start', ...FAMILY, '--yes', `--before-change=${fail}`])
    },
    results: ['6 other other'],
  },
  {
    code: 'CLAIM_PARTLY_ACCEPTED',
    stage: async (site) => {
      const password = 'TEST-theirs-1'
      await claim(site, { username: 'app_crypto', password })
      const source = `file:${await site.write('password', password)}`
      await site.fleet.fault('set-password', '--cluster', EU, '--user', USER, '--password', source)
      return site.run(['repair', ...FAMILY, '--yes'])
    },
    results: [GENERATED],
  },
  {
    code: 'CLAIM_NAMES_STANDBY',
    stage: async (site) => {
      const pair = { user: [USER, BATCH_USER], alternate: true }
      await claim(site, { username: 'app_batch', password: OLD_BATCH_PASSWORD }, pair)
      return site.run(['rotate', 'start', ...FAMILY, '--yes'])
    },
    steps: 2,
    results: [GENERATED],
  },
  {
    code: 'CLUSTERS_BEHIND',
    stage: async (site) => {
      await writeFamily(site, { every: '90d' })
      const skipped = await site.start([`--skip=${EU}`])
      if (skipped.exitCode !== 6) throw new Error(skipped.stdout + skipped.stderr)
      await site.run(['doctor', 'payments'])
      return site.run(['rotate', 'start', ...FAMILY, '--due', '--yes'])
    },
    results: ['0 new new', '0 new old'],
  },
]

import assert from 'node:assert/strict'
import { PutSecretValueCommand } from '@aws-sdk/client-secrets-manager'
import type { SecretVersion } from '../aws/secret.js'
import { hasCode } from '../core/errors/errors.js'
import { sha256Hex } from '../core/sha256.js'
import { Secret } from '../core/text/secret.js'
import {
  LAST_STATE_LABEL,
  STAGING_LABELS,
  STATE_STAGING_LABELS,
} from '../family/state/secrets-manager-backend.js'
import type { Assumption } from './assumption.js'
import { EVERY_GROUP } from './assumption.js'
import { newSecretName, type SecretTestbed } from './secret-testbed.js'

const RACES = 5
/** The commands that write to a family's state, if only to record a refused login. */
const GROUPS_WITH_STATE = EVERY_GROUP.filter((group) => group !== 'verify')

/** What lockstep assumes about Secrets Manager. The sources are pages of its API reference. */
export const SECRET_ASSUMPTIONS: readonly Assumption<SecretTestbed>[] = [
  {
    id: 'read-lag',
    claim: 'A read shows a write within 5 seconds',
    basis: 'assumed: PutSecretValue documents the ID, but no time',
    otherwise: 'A run can go on after another run has taken over from it.',
    neededBy: GROUPS_WITH_STATE,
    isPrerequisite: true,
    async test(testbed) {
      // This test runs first, so it also finds a permission that only the second Region lacks.
      for (const scope of testbed.regions.slice(1)) await testbed.createIn(scope, newSecretName())
      const secret = await testbed.create()
      for (const next of [version(1, 'first'), version(2, 'second')]) {
        await secret.put(next)
        if ((await secret.read())?.id !== next.id) testbed.waiter.hasSeenLag = true
        assert.equal(await testbed.readSettledText(secret), next.text.reveal())
        assert.equal((await secret.read())?.id, next.id)
      }
    },
  },
  {
    id: 'token-reuse',
    claim: "A ClientRequestToken can't be reused for another value",
    basis: 'documented: PutSecretValue',
    otherwise: "Two runs can overwrite each other's state, and lose a password.",
    neededBy: GROUPS_WITH_STATE,
    async test(testbed) {
      const secret = await testbed.create()
      for (const token of [1, 2, 3]) await secret.put(version(token, `text ${token}`))
      for (const token of [3, 2, 1]) assert.equal(await secret.put(version(token, 'other')), false)
      assert.equal(await testbed.readSettledText(secret), 'text 3')
    },
  },
  {
    id: 'token-race',
    claim: 'Only one of several racing writes with the same token succeeds',
    basis: 'assumed: PutSecretValue says nothing of races',
    otherwise: 'Two runs that start together can both change the HSMs.',
    neededBy: GROUPS_WITH_STATE,
    async test(testbed) {
      const secret = await testbed.create()
      for (let race = 1; race <= RACES; race++) {
        const texts = [...'abc'].map((writer) => `${writer}${race}`)
        const hasWon = await Promise.all(
          texts.map((text) => secret.put(version(race, text), STATE_STAGING_LABELS)),
        )
        const winners = texts.filter((_, index) => hasWon[index])
        assert.deepEqual(winners, [await testbed.readSettledText(secret)])
      }
    },
  },
  {
    id: 'repeated-write',
    claim: 'Repeating an earlier write changes nothing',
    basis: 'documented: PutSecretValue',
    otherwise: 'A retry can bring an outdated state or password back.',
    neededBy: GROUPS_WITH_STATE,
    async test(testbed) {
      const secret = await testbed.create()
      for (const token of [1, 2, 3]) await secret.put(version(token, `text ${token}`))
      for (const token of [3, 2, 1]) {
        assert.equal(await secret.put(version(token, `text ${token}`)), true)
        assert.equal(await testbed.readSettledText(secret), 'text 3')
      }
    },
  },
  {
    id: 'labels',
    claim: 'Each staging label has versions of its own',
    basis: 'documented: PutSecretValue',
    otherwise: 'The key memory can replace the state, or get lost.',
    neededBy: GROUPS_WITH_STATE,
    async test(testbed) {
      const secret = await testbed.create()
      async function readSettledLabels(): Promise<(string | undefined)[]> {
        await testbed.settle()
        const labels = [...STATE_STAGING_LABELS, STAGING_LABELS.keys]
        const versions = await Promise.all(labels.map((label) => secret.read(label)))
        return versions.map((labeled) => labeled?.text.reveal())
      }

      await secret.put(version(1, 'state 1'), STATE_STAGING_LABELS)
      assert.deepEqual(await readSettledLabels(), ['state 1', 'state 1', undefined])
      await secret.put(version(2, 'keys 1'), [STAGING_LABELS.keys])
      await secret.put(version(3, 'state 2'), STATE_STAGING_LABELS)
      await secret.requireWritable(version(3, 'state 2'))
      await secret.put(version(4, 'keys 2'), [STAGING_LABELS.keys])
      assert.deepEqual(await readSettledLabels(), ['state 2', 'state 2', 'keys 2'])
    },
  },
  {
    id: 'kept-label',
    claim: 'A version keeps its other labels when it loses AWSCURRENT',
    basis: 'assumed: PutSecretValue names only the labels that it moves',
    otherwise: 'Restore a damaged state from AWSPREVIOUS, before anything else overwrites it.',
    neededBy: [],
    async test(testbed) {
      const secret = await testbed.create()
      await secret.put(version(1, 'state'), STATE_STAGING_LABELS)
      for (const token of [2, 3]) await secret.put(version(token, 'overwritten'))
      await testbed.settle()
      assert.equal((await secret.read(LAST_STATE_LABEL))?.text.reveal(), 'state')
    },
  },
  {
    id: 'empty-write',
    claim: 'A write without a value is rejected',
    basis: "seen: Terraform's users report InvalidRequestException",
    otherwise: "lockstep's test for write access can damage an empty secret.",
    neededBy: GROUPS_WITH_STATE,
    async test(testbed) {
      const secret = await testbed.create()
      const client = await testbed.aws.secretsManager(secret.scope)
      await assert.rejects(client.send(new PutSecretValueCommand({ SecretId: secret.name })))
      await assert.doesNotReject(secret.requireWritable(null))
      assert.equal(await testbed.readSettledText(secret), undefined)
    },
  },
  {
    id: 'permissions',
    claim: 'AWS checks permissions before it looks at a write',
    basis: 'assumed: AWS documents no order',
    otherwise: 'lockstep notices a missing permission too late, after a login or a change.',
    neededBy: GROUPS_WITH_STATE,
    async test(testbed) {
      const secret = await testbed.create()
      await secret.put(version(1, 'first'))
      await testbed.denyWrites(secret)
      const isDenied = await secret.put(version(2, 'second')).then(
        () => false,
        (error) => hasCode(error, 'AWS_DENIED'),
      )
      if (!isDenied) throw new Error("An ordinary put wasn't denied.")
      await assert.rejects(secret.requireWritable(version(1, 'first')), { code: 'AWS_DENIED' })
      await assert.rejects(secret.requireWritable(null), { code: 'AWS_DENIED' })
    },
  },
  {
    id: 'replica',
    claim: 'A secret and its replica name each other',
    basis: 'documented: DescribeSecret',
    otherwise: 'lockstep can overlook that two Regions share a secret, and break one of them.',
    neededBy: ['check', 'change', 'alternate'],
    async test(testbed) {
      const { primary, replica } = await testbed.createReplicated()
      const { primaryRegion, replicas } = await primary.describe()
      assert.equal(primaryRegion, null)
      assert.deepEqual(
        replicas.map(({ region }) => region),
        [replica.scope.region],
      )
      assert.equal((await replica.describe()).primaryRegion, primary.scope.region)
    },
  },
  {
    id: 'promotion',
    claim: 'A promoted replica keeps its value, and stands alone',
    basis: 'documented: StopReplicationToReplica',
    otherwise: 'If lockstep tells you to promote a replica, create a separate secret instead.',
    neededBy: [],
    async test(testbed) {
      const { primary, replica } = await testbed.createReplicated()
      await testbed.promote(replica)
      assert.equal((await replica.describe()).primaryRegion, null)
      assert.equal(await testbed.readSettledText(replica), 'first')
      await assert.doesNotReject(replica.put(version(2, 'second')))
      assert.equal(await testbed.readSettledText(primary), 'first')
    },
  },
]

/**
 * Returns a version of a secret whose ID depends only on `token`. The ID is a hash, as in the
 * state, and not the UUID that AWS recommends.
 */
function version(token: number, text: string): SecretVersion {
  return { id: sha256Hex(String(token)), text: new Secret(text) }
}

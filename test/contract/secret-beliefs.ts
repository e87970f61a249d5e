import assert from 'node:assert/strict'
import { PutSecretValueCommand } from '@aws-sdk/client-secrets-manager'
import type { SecretVersion } from '../../src/aws/secret.js'
import { hasCode } from '../../src/common/errors.js'
import { Secret } from '../../src/common/secret.js'
import { sha256Hex } from '../../src/common/sha256.js'
import type { Belief } from './belief.js'
import type { SecretLab } from './secret-lab.js'

const RACES = 5
const DENY_PUTS = JSON.stringify({
  Version: '2012-10-17',
  Statement: [
    { Effect: 'Deny', Principal: '*', Action: 'secretsmanager:PutSecretValue', Resource: '*' },
  ],
})

/** What lockstep believes of Secrets Manager. The sources are pages of its API reference. */
export const SECRET_BELIEFS: readonly Belief<SecretLab>[] = [
  {
    fact: 'a secret can exist without a value, and has no AWSCURRENT until its first put',
    basis: 'documented: CreateSecret, PutSecretValue',
    neededBy: 'the first rotation, since lockstep creates no secret',
    async check(lab) {
      const secret = await lab.create()
      assert.equal(await secret.read(), null)
      assert.equal((await secret.describe()).isEmpty, true)
      await secret.put(version(1, 'first'))
      assert.equal(await lab.textOf(secret), 'first')
      assert.equal((await secret.describe()).isEmpty, false)
    },
  },
  {
    fact: "within 5 s, reads show a put, with its ClientRequestToken as the version's ID",
    basis: 'assumed: PutSecretValue documents the ID, but no time',
    neededBy: 'a run that must notice that its lease was taken',
    async check(lab) {
      const secret = await lab.create()
      for (const next of [version(1, 'first'), version(2, 'second')]) {
        await secret.put(next)
        assert.equal(await lab.textOf(secret), next.text.reveal())
        assert.equal((await secret.read())?.id, next.id)
      }
    },
  },
  {
    fact: 'a repeated ClientRequestToken is refused for another value, also if its version has no label',
    basis: 'documented: PutSecretValue',
    neededBy: 'the state, whose only lock this is',
    failsWith: { repeatedToken: 'overwrite' },
    async check(lab) {
      const secret = await lab.create()
      for (const token of [1, 2, 3]) await secret.put(version(token, `text ${token}`))
      for (const token of [3, 2, 1]) assert.equal(await secret.put(version(token, 'other')), false)
      assert.equal(await lab.textOf(secret), 'text 3')
    },
  },
  {
    fact: 'of puts that race with one ClientRequestToken, one succeeds, and its value stays',
    basis: 'assumed: PutSecretValue says nothing of races',
    neededBy: 'the lease, when two runs start together',
    failsWith: { repeatedToken: 'overwrite' },
    async check(lab) {
      const secret = await lab.create()
      for (let race = 1; race <= RACES; race++) {
        const texts = [...'abc'].map((writer) => `${writer}${race}`)
        const hasWon = await Promise.all(texts.map((text) => secret.put(version(race, text))))
        const winners = texts.filter((_, index) => hasWon[index])
        assert.deepEqual(winners, [await lab.textOf(secret)])
      }
    },
  },
  {
    fact: "a repeated put of the same value succeeds, and even an older one doesn't move AWSCURRENT",
    basis: 'documented: PutSecretValue',
    neededBy: "the SDK's retries, and the test for write access after a stale read",
    failsWith: { repeatedToken: 'overwrite' },
    async check(lab) {
      const secret = await lab.create()
      for (const token of [1, 2, 3]) await secret.put(version(token, `text ${token}`))
      for (const token of [3, 2, 1]) {
        assert.equal(await secret.put(version(token, `text ${token}`)), true)
        assert.equal(await lab.textOf(secret), 'text 3')
      }
    },
  },
  {
    fact: 'a put without a value is rejected as invalid, and changes nothing',
    basis: "seen: Terraform's users report InvalidRequestException",
    neededBy: 'the test for write access to an empty secret',
    failsWith: { putWithoutValue: 'accept' },
    async check(lab) {
      const secret = await lab.create()
      const client = await lab.surroundings.aws.secretsManager(secret.scope)
      await assert.rejects(client.send(new PutSecretValueCommand({ SecretId: secret.name })))
      await assert.doesNotReject(secret.requireWritable(null))
      assert.equal(await lab.textOf(secret), undefined)
    },
  },
  {
    fact: 'the permission is checked first, also for a put that is repeated or has no value',
    basis: 'assumed: AWS documents no order',
    neededBy: 'stopping before an HSM changes, and a check that must record a refusal',
    failsWith: { permissionCheckedFirst: false },
    motoLacks: { reason: "it doesn't enforce a secret's policy", error: "put wasn't denied" },
    async check(lab) {
      const secret = await lab.create()
      await secret.put(version(1, 'first'))
      await lab.surroundings.arrange(
        `Run this, and wait a minute:\n${secret.awsCommand('put-resource-policy')} --resource-policy '${DENY_PUTS}'`,
        'action-denied --action PutSecretValue',
      )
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
    fact: 'a primary and its replica name each other',
    basis: 'documented: DescribeSecret',
    neededBy: 'refusing a replicated state, or a secret that Regions share',
    async check(lab) {
      const { primary, replica } = await lab.createReplicated()
      const { primaryRegion, replicas } = await primary.describe()
      assert.equal(primaryRegion, null)
      assert.deepEqual(replicas, [{ region: replica.scope.region, status: 'InSync' }])
      assert.equal((await replica.describe()).primaryRegion, primary.scope.region)
    },
  },
  {
    fact: 'a promoted replica keeps its value, and is a secret of its own',
    basis: 'documented: StopReplicationToReplica',
    neededBy: 'the command that lockstep prints if a replica is in the way',
    // moto answers with an HTML error page.
    motoLacks: { reason: 'it has no StopReplicationToReplica', error: 'Deserialization error' },
    async check(lab) {
      const { primary, replica } = await lab.createReplicated()
      await lab.promote(replica)
      assert.equal((await replica.describe()).primaryRegion, null)
      assert.equal(await lab.textOf(replica), 'first')
      await assert.doesNotReject(replica.put(version(2, 'second')))
      assert.equal(await lab.textOf(primary), 'first')
    },
  },
]

/** The version's ID is a hash, as in the state, and not the UUID that AWS recommends. */
function version(token: number, text: string): SecretVersion {
  return { id: sha256Hex(String(token)), text: new Secret(text) }
}

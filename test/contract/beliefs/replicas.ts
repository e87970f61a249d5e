import { type Belief, Skipped } from '../belief.js'
import { type Copy, isRefused, type SecretLab } from '../secret-lab.js'

const isUnlisted = (primary: Copy, copy: Copy) => async () =>
  (await primary.statusOf(copy)) === undefined

const isGone = (copy: Copy) => async () => (await copy.describe()) === null

/** The second copy is promoted, and the old primary doesn't know yet. */
const justPromoted = async (lab: SecretLab) => {
  const [primary, copy] = await lab.createSecret(1)
  await copy.promote()
  if (await isUnlisted(primary, copy)())
    throw new Skipped('the old primary dropped the promoted copy at once')
  return [primary, copy] as const
}

/** The second copy is promoted, and the old primary no longer lists it. */
const detached = async (lab: SecretLab, replicas: 1 | 2) => {
  const copies = await lab.createSecret(replicas)
  await copies[1].promote()
  await lab.waitFor('the promotion', isUnlisted(copies[0], copies[1]))
  return copies
}

/** AWS has just begun to overwrite an unrelated secret of the same name. */
const beingOverwritten = async (lab: SecretLab) => {
  const [primary, other] = await lab.createSecret(0)
  const version = await primary.put()
  await other.create()
  await lab.waitFor('the new secret', async () => (await other.read()) !== undefined)
  await primary.add(other, { force: true })
  return { other, version }
}

const overwrites = async (lab: SecretLab, primary: Copy, other: Copy): Promise<boolean> =>
  !(await isRefused(primary.add(other, { force: true }))) && lab.turnsInSync(primary, other)

/** These are about the replicas of a secret in Secrets Manager. */
export const REPLICA_BELIEFS: readonly Belief<SecretLab>[] = [
  {
    name: 'A replica gets a version with any label within 60 s, under the same ID',
    holds: async (lab) => {
      const [primary, replica] = await lab.createSecret(1)
      for (const VersionStage of ['AWSPENDING', 'LOCKSTEP_STATE']) {
        const id = await primary.put(VersionStage)
        const hasArrived = async () => (await replica.read({ VersionStage })) === id
        if (!(await lab.comesTrue(hasArrived, 60))) return false
      }
      return true
    },
  },
  {
    name: 'A new replica lacks the versions without a label',
    switch: 'replicasHaveUnlabeled',
    holds: async (lab) => {
      const [primary, replica] = await lab.createSecret(0)
      const VersionId = await primary.put('LOCKSTEP_STATE')
      await primary.put('LOCKSTEP_STATE')
      await lab.replicate(primary, replica)
      return (await replica.read({ VersionId })) === undefined
    },
  },
  {
    name: 'Two quick moves of labels leave a replica stuck',
    switch: 'quickLabelMoveMs',
    flips: [0],
    holds: async (lab) => {
      const [primary, replica] = await lab.createSecret(0)
      const [current, pending] = [await primary.put(), await primary.put('AWSPENDING')]
      await lab.replicate(primary, replica)
      await primary.move('AWSCURRENT', current, pending)
      await primary.move('AWSPENDING', pending)
      const hasFollowed = async () =>
        (await primary.statusOf(replica)) === 'InSync' && (await replica.read()) === pending
      return !(await lab.comesTrue(hasFollowed))
    },
  },
  {
    name: 'A promoted replica keeps its ARN, versions and labels, and can be written',
    holds: async (lab) => {
      const [primary, copy] = await lab.createSecret(0)
      const version = await primary.put('LOCKSTEP_STATE')
      await lab.replicate(primary, copy)
      const arn = (await primary.describe())?.ARN?.replace(primary.region, copy.region)
      await copy.promote()
      return (
        (await lab.comesTrue(async () => !(await copy.isReplica()))) &&
        (await copy.describe())?.ARN === arn &&
        (await copy.read({ VersionStage: 'LOCKSTEP_STATE' })) === version &&
        !(await isRefused(copy.put()))
      )
    },
  },
  {
    name: 'After a promotion, the other replicas follow the old primary',
    holds: async (lab) => {
      const [primary, , third] = await detached(lab, 2)
      const version = await primary.put()
      return lab.comesTrue(async () => (await third.read()) === version)
    },
  },
  {
    name: 'The old primary lists a promoted copy for a while, but not for 180 s',
    switch: 'promotedListedMs',
    flips: [0, 200_000],
    holds: async (lab) => {
      const [primary, copy] = await lab.createSecret(1)
      await copy.promote()
      const isDropped = isUnlisted(primary, copy)
      return !(await isDropped()) && lab.comesTrue(isDropped)
    },
  },
  {
    name: 'A primary that was down during a promotion keeps listing that copy',
    switch: 'promotedListedAfterOutage',
    holds: async (lab) => {
      const { fault } = lab.around
      if (fault === undefined) throw new Skipped('it needs the outage of a Region')
      const [primary, copy] = await lab.createSecret(1)
      await fault('region-lost', '--region', primary.region)
      await copy.promote()
      await fault('region-lost', '--region', primary.region, '--off')
      return !(await lab.comesTrue(isUnlisted(primary, copy)))
    },
  },
  {
    name: 'Adding a Region is refused while its promoted copy is listed',
    switch: 'addListedRegion',
    holds: async (lab) => {
      const [primary, copy] = await justPromoted(lab)
      return isRefused(primary.add(copy, { force: true }))
    },
  },
  {
    name: "Removing a Region that isn't listed is refused",
    switch: 'removeUnlistedRegion',
    holds: async (lab) => {
      const [primary, other] = await lab.createSecret(0)
      return isRefused(primary.remove(other))
    },
  },
  {
    name: 'Removing a Region deletes a promoted copy that is still listed',
    switch: 'removalDeletesPromoted',
    holds: async (lab) => {
      const [primary, copy] = await justPromoted(lab)
      return !(await isRefused(primary.remove(copy))) && lab.comesTrue(isGone(copy))
    },
  },
  {
    name: 'A removed replica exists for a while, but not for 180 s',
    switch: 'removalMs',
    flips: [0, 200_000],
    holds: async (lab) => {
      const [primary, replica] = await lab.createSecret(1)
      await primary.remove(replica)
      return !(await isGone(replica)()) && lab.comesTrue(isGone(replica))
    },
  },
  {
    name: 'A forced replication overwrites a promoted copy',
    switch: 'overwritesPromoted',
    holds: async (lab) => {
      const [primary, copy] = await detached(lab, 1)
      return overwrites(lab, primary, copy)
    },
  },
  {
    name: "A forced replication doesn't overwrite another primary's replica",
    switch: 'overwritesOthersReplica',
    holds: async (lab) => {
      const [, promoted, third] = await detached(lab, 2)
      return !(await overwrites(lab, promoted, third))
    },
  },
  {
    name: "A forced replication doesn't overwrite a primary that has replicas",
    switch: 'overwritesPrimary',
    holds: async (lab) => {
      const [primary, promoted] = await detached(lab, 2)
      return !(await overwrites(lab, promoted, primary))
    },
  },
  {
    name: 'Readers find no secret during an overwrite',
    switch: 'overwriteLeavesGap',
    holds: async (lab) => {
      const { other, version } = await beingOverwritten(lab)
      let read: string | undefined
      await lab.waitFor('the overwrite', async () => {
        read = await other.read()
        return read === undefined || read === version
      })
      return read === undefined
    },
  },
  {
    name: 'An overwrite takes less than 60 s',
    switch: 'overwriteMs',
    flips: [200_000],
    holds: async (lab) => {
      const { other, version } = await beingOverwritten(lab)
      return lab.comesTrue(async () => (await other.read()) === version, 60)
    },
  },
]

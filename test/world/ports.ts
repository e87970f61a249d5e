import { type Approvals, NotApproved, type Subject } from '../../src/approvals/approvals.js'
import type { Inventory, KnownCluster, Listing } from '../../src/clusters/cluster.js'
import { LockstepError } from '../../src/common/errors.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { RotationPorts } from '../../src/rotation/engine/ports.js'
import type { Journals } from '../../src/rotation/journal/journal.js'
import type { Copy, Store } from '../../src/store/store.js'
import type { MemoryStore } from '../helpers/stores.js'
import { locksOf } from './locks.js'
import { nameOf, secretOf } from './passwords.js'
import { fails, never, type Process } from './process.js'
import { RESPONSE_TIMEOUT_MS, Session } from './session.js'

/** The world as one process sees it. */
export const portsOf = (process: Process): RotationPorts => {
  const { world, machine } = process
  const { failedLogins } = machine
  const hook = (
    name: 'before-change' | 'after-change',
    detail: string,
    on: readonly KnownCluster[],
  ) =>
    process.call<string | null>(
      name,
      { detail, regions: on.map(({ region }) => region) },
      () => {
        for (const { clusterId } of on)
          world.cluster(clusterId).isStopped = name === 'before-change'
        return null
      },
      () => 'exit code 1',
    )
  return {
    client: {
      utility: world.utility,
      responseTimeoutMs: process.world.responseTimeoutMs,
      version: async () => '5.17.1',
      open: (targets, signal) => Session.open(process, targets, signal),
    },
    inventory: inventoryOf(process),
    store: storeOf(process, world.store),
    journals: journalsOf(process, machine.journals),
    locks: locksOf(process),
    failedLogins: {
      read: (user, target) =>
        process.call('failedLogins.read', {}, () => failedLogins.read(user, target)),
      update: (...change) =>
        process.call('failedLogins.update', {}, () => failedLogins.update(...change)),
    },
    openApprovals: () => approvalsOf(process),
    clock: { now: () => world.time.now(), wait: (ms, signal) => process.wait(ms, signal) },
    process: { user: 'operator', host: machine.name, pid: process.pid },
    signal: process.interrupt.signal,
    uuid: () => world.uuid(),
    adminOf: () => ({
      user: { type: 'CO', name: 'admin' },
      password: secretOf(world.adminPassword),
    }),
    hooks: {
      'before-change': (_, on) => hook('before-change', '', on),
      'after-change': (_, on, outcome) => hook('after-change', outcome, on),
    },
    confirm: ({ about }) =>
      process.call(
        'confirm',
        { detail: about },
        () => (world.answer === '--yes' ? true : world.answer),
        () => false,
      ),
    onSilence: (silent) => {
      process.silences.push(silent)
      return () => {}
    },
    onEvent: (entry, state) => {
      process.rotationId = state.record.rotationId
      process.events.push(entry)
    },
  }
}

const UNREADABLE: Copy = {
  kind: 'unreadable',
  problem: { code: 'STORE_UNREADABLE', reason: 'command', detail: 'no answer' },
}

/** A store as one process sees it. */
export const storeOf = (process: Process, store: MemoryStore): Store => {
  const of = (user: UserKey) => ({ user: user.slice(3) })
  const { replicas } = process.world
  return {
    ...(replicas && {
      readCopy: (user, region) =>
        process.call(
          'store.copy',
          of(user),
          () => replicas.readCopy(user, region),
          () => UNREADABLE,
        ),
    }),
    description: store.description,
    fullUntil: (user, versions) =>
      process.call('store.check', {}, () => process.world.fullUntil(user, versions)),
    checkWritable: (users) => process.call('store.check', {}, () => store.checkWritable(users)),
    replicaRegions: () => process.world.otherRegions,
    readBack: (user, wanted, regions) => {
      if (wanted.label === 'current') process.world.observer?.readsBack?.(process, user)
      return process.world.readBack(user, wanted, regions)
    },
    users: () => store.users(),
    restoreCurrent: async (user) => store.restoreCurrent?.(user),
    read: (user) => process.call('store.read', of(user), () => store.read(user)),
    find: (user, id) => process.call('store.find', of(user), () => store.find(user, id)),
    put: (user, label, version, replaces) => {
      const subject = {
        ...of(user),
        detail: label,
        ...(version.password && { password: nameOf(version.password) }),
      }
      return process.call('store.put', subject, () => store.put(user, label, version, replaces))
    },
    promote: (user, id, replaces) => {
      const { pending } = store.labels(user)
      // As in Secrets Manager, a request that is on its way compares only the label that moves.
      const promote = () =>
        pending?.versionId === id ? store.put(user, 'current', pending, replaces) : false
      return process.call('store.promote', of(user), promote)
    },
    revert: (user, id, replaces) =>
      process.call('store.revert', of(user), () => store.revert(user, id, replaces)),
    discard: (user, id) => process.call('store.discard', of(user), () => store.discard(user, id)),
    readState: (user) => process.call('store.read', of(user), () => store.readState(user)),
    findState: (user, id) => process.call('store.find', of(user), () => store.findState(user, id)),
    putState: (user, state, replaces) =>
      process.call('store.state', of(user), () => store.putState(user, state, replaces)),
  }
}

const journalsOf = (process: Process, journals: Journals): Journals => ({
  list: () => journals.list(),
  read: (...what) => journals.read(...what),
  open: async (rotationId) => {
    let isFull = false
    const fail = () => {
      isFull = true
      throw new LockstepError({
        code: 'JOURNAL_UNWRITABLE',
        reason: 'other-writer',
        path: '/journal',
      })
    }
    const journal = await process.call('journal.open', {}, () => journals.open(rotationId), fail)
    process.resources.set(journal, () => {})
    return {
      append: async (entry) =>
        isFull
          ? fail()
          : process.call(
              'journal.append',
              { detail: entry.event.type },
              () => journal.append(entry),
              fail,
            ),
      close: async () => void process.resources.delete(journal),
    }
  },
})

const NO_ANSWER: Listing = {
  kind: 'no-answer',
  failure: { kind: 'unreachable', cause: { reason: 'no-answer', ms: 30_000 } },
}

/** A fault keeps the last cluster's Region from answering. */
const inventoryOf = (process: Process): Inventory => ({
  list: async (known) => {
    const clusters = known.map(({ clusterId }) => process.world.cluster(clusterId))
    const silent = clusters.filter(({ listed }) => !listed)
    for (const { region } of silent) process.world.observer?.waits(process, region)
    await process.wait(silent.length > 0 ? RESPONSE_TIMEOUT_MS : 50)
    const call = process.begin('inventory', {})
    if (call === null) return never()
    const answering = clusters.filter(
      (cluster) => !silent.includes(cluster) && !(fails(call) && cluster === clusters.at(-1)),
    )
    const listings = new Map(
      clusters.map((cluster) => [
        cluster.id,
        answering.includes(cluster) ? cluster.listing() : NO_ANSWER,
      ]),
    )
    process.world.tookEffect(call, answering.map(({ id }) => id).join())
    await process.awake()
    return listings
  },
})

/** Every approver signs, ten seconds after the request. */
const approvalsOf = (process: Process): Approvals => {
  const { world } = process
  const sign = async (detail: 'mfa' | 'quorum', { target, user }: Subject) => {
    await process.wait(10_000, process.interrupt.signal)
    const decline = () => {
      throw new NotApproved('no signature')
    }
    await process.call('sign', { target, user: user.name, detail }, () => {}, decline)
    if (process.interrupt.signal.aborted) decline()
    return []
  }
  return {
    approvers: () => world.approvers,
    hasMfaSigner: (_, user) => world.mfaSigners.includes(user.name),
    mfa: (subject) =>
      world.mfaSigners.includes(subject.user.name)
        ? { publicKey: 'PEM', sign: () => sign('mfa', subject) }
        : undefined,
    withQuorum: async (session, subject, needed, write) => {
      if (needed < 2) return write(undefined)
      if (world.approvers.length < needed) throw new NotApproved('too few approvers')
      const token = await session.requestApproval(subject.target, 'change', subject.admin)
      await sign('quorum', subject)
      return write(token ?? undefined)
    },
  }
}

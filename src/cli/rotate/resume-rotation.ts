import { isSkipped } from '../../clusters/choose-clusters.js'
import { type Inventory, refOf } from '../../clusters/cluster.js'
import { awsInventory } from '../../clusters/open-aws.js'
import { LockstepError } from '../../common/errors.js'
import { parseUserRef, type UserKey } from '../../common/hsm-user.js'
import { Secret } from '../../common/secret.js'
import type { Question } from '../../rotation/engine/ports.js'
import { changingUsers } from '../../rotation/record/alternate.js'
import type { PendingRecord } from '../../rotation/record/pending-record.js'
import { type Scope, settleScope } from '../../rotation/record/scope.js'
import { resolveSkips } from '../../rotation/record/skips.js'
import { resumeRotation } from '../../rotation/resume.js'
import type { Switch } from '../../rotation/switch-back.js'
import { secretSource } from '../../secrets/secret-source.js'
import type { Store } from '../../store/store.js'
import { currentAws } from '../inputs/aws.js'
import { onlyOwnProfiles } from '../inputs/clusters.js'
import { readNewPasswords, resolveNewPasswords } from '../inputs/passwords.js'
import type { FlagValues } from '../options/flags.js'
import type { Run } from '../progress/with-progress.js'
import {
  askAboutScope,
  askToTakeOver,
  readAdminsAndApprovers,
  writingPorts,
} from './change-inputs.js'
import {
  awsFor,
  identitiesFor,
  invocationOf,
  type RunFlags,
  readingPorts,
  readRunOptions,
} from './engine-inputs.js'

type Flags = FlagValues<'APPROVALS'> & RunFlags

interface OpenRotation {
  readonly command: 'resume' | 'rollback'
  readonly record: PendingRecord
  /** What the operator has named. */
  readonly scope: Scope
  /** For a switch that has ended: writes that record. */
  readonly reopen?: Switch['reopen']
  readonly store: Store
  /** The typed values of `resume --new-password`. */
  readonly replacing?: readonly string[] | undefined
}

/** Continues a rotation that is open in the store, from the flags to the engine. */
export const runResume = async (flags: Flags, run: Run, rotation: OpenRotation) => {
  const { command, record, store } = rotation
  const options = readRunOptions(flags)
  const scope = await settleScope(record, rotation.scope, new Date(), () =>
    askAboutScope(record, run),
  )
  // A mistyped value must not leave a switch open.
  if (rotation.reopen) resolveSkips(options.skip, record.clusters)
  const skip = [
    ...options.skip,
    ...record.skipped.flatMap(({ clusterId, hsmId }) => (hsmId ? [] : clusterId)),
  ]
  const withOwnProfile = await onlyOwnProfiles(flags, scope)
  const clusters = record.clusters.map(withOwnProfile)
  const subjects = { clusters: clusters.map(refOf), skip, users: record.users.map(parseUserRef) }
  const aws = await awsFor(flags, subjects.clusters, run)
  const admins = await readAdminsAndApprovers(flags, subjects)
  const passwords = await readPasswords(flags, rotation)
  const used = clusters.filter((cluster) => !isSkipped(cluster, skip))
  const [identities, reading, writing] = await Promise.all([
    identitiesFor(aws, used),
    readingPorts(flags, record.utility, run),
    writingPorts(flags, record.utility, run, scope),
  ])
  const facts = { identities, store: store.description, admins: admins.names }
  const invocation = await invocationOf(flags, run, { aws, clusters }, facts)
  const confirm = async (question: Question) =>
    question.about === 'takeover' ? askToTakeOver(flags, question.owner, run) : true
  const ofAws = awsInventory(aws)
  const inventory: Inventory = { list: (known) => ofAws.list(known.map(withOwnProfile)) }
  await rotation.reopen?.(reading)
  return resumeRotation(
    {
      ...options,
      ...passwords,
      command,
      record,
      scope,
      invocation,
      leased: Boolean(flags.lock),
      due: flags.due ?? false,
    },
    { ...reading, ...writing, ...admins.ports, store, inventory, confirm, ...run.begin() },
  )
}

/**
 * A typed `--new-password` replaces pending passwords. The family's only serves a user that has
 * none.
 */
const readPasswords = async (flags: Flags, { record, replacing }: OpenRotation) => {
  const [users, secrets] = [record.users.map(parseUserRef), secretSource(currentAws())]
  const changing = changingUsers(record).map(parseUserRef)
  const replacements = new Map<UserKey, Secret>()
  for (const [user, password] of await resolveNewPasswords(
    readNewPasswords(replacing, changing),
    secrets,
  )) {
    if (!(password instanceof Secret)) throw new LockstepError({ code: 'CANNOT_REPLACE_PASSWORD' })
    replacements.set(user, password)
  }
  const newPasswordOf = async (user: UserKey): Promise<Secret | null> => {
    const form = readNewPasswords(flags['new-password'], users).get(user)
    const password = form && (await resolveNewPasswords(new Map([[user, form]]), secrets)).get(user)
    return password instanceof Secret ? password : null
  }
  return { replacements, newPasswordOf }
}

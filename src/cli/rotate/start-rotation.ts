import { type ClusterRef, readClusterRef } from '../../clusters/cluster.js'
import { usageError } from '../../common/errors.js'
import { type UserKey, userKey } from '../../common/hsm-user.js'
import { Secret } from '../../common/secret.js'
import { canAsk } from '../../host/terminal/prompt.js'
import type { Schedule } from '../../rotation/due.js'
import type { Question } from '../../rotation/engine/ports.js'
import type { RotationState } from '../../rotation/history/state.js'
import type { Invocation } from '../../rotation/journal/events.js'
import { otherUser, userOf } from '../../rotation/record/alternate.js'
import type { Plan } from '../../rotation/record/plan.js'
import { clustersLeftOut } from '../../rotation/record/scope.js'
import { startRotation } from '../../rotation/start.js'
import { secretSource } from '../../secrets/secret-source.js'
import type { Store } from '../../store/store.js'
import { currentAws } from '../inputs/aws.js'
import { openStore } from '../inputs/open-store.js'
import {
  readCurrentPasswords,
  readNewPasswords,
  resolveCurrentPasswords,
  resolveNewPasswords,
} from '../inputs/passwords.js'
import { storeForChange } from '../inputs/store-for-change.js'
import { type FlagValues, requireFlags, requireValueFor } from '../options/flags.js'
import type { Run } from '../progress/with-progress.js'
import { renderPlan } from '../views/plan.js'
import { ask, askToTakeOver, readAdminsAndApprovers, writingPorts } from './change-inputs.js'
import { readRunOptions } from './engine-inputs.js'
import { discoverRotation, type NewRotation, planOnly, readNewRotation } from './plan-rotation.js'
import { storeWarnings } from './store-warnings.js'

type StartFlags = FlagValues<'rotate start'>

/** What `--due` has read before it starts a rotation. */
interface Due {
  readonly store: Store
  readonly schedule: Schedule
}

/**
 * `rotate start`, from its flags to the engine. A dry run without an admin or a store only plans.
 */
export const runStart = async (
  typed: StartFlags,
  run: Run,
  familyClusters: readonly ClusterRef[],
  due?: Due,
): Promise<RotationState> => {
  const { output } = run
  const saved =
    typed.plan === undefined
      ? null
      : await (await import('./plan-file.js')).readPlan(typed, run.line)
  const flags = { ...typed, ...saved?.flags }
  const showPlan = async (plan: Plan, invocation: Invocation, warnings: readonly string[]) => {
    saved?.requireSameHsms(plan)
    await run.listeners.beforeQuestion()
    const show = flags['dry-run'] && flags.events !== '-' && !output.json ? output.log : output.note
    const context = { ...invocation, bakeMs: readRunOptions(flags).bakeMs, verbose: flags.verbose }
    const leftOut = clustersLeftOut(plan, familyClusters).map(
      (id) => `Warning: this rotation leaves ${id} behind.`,
    )
    show([renderPlan(plan, context), ...leftOut, ...warnings].join('\n'))
  }
  if (flags['dry-run'] && (flags.admin === undefined || flags.store === undefined)) {
    const { state, invocation, warnings } = await planOnly(flags, run)
    const unchecked =
      "Logins and the store weren't checked. To check them, add --admin and --store."
    if (state.plan !== null) await showPlan(state.plan, invocation, [...warnings, unchecked])
    return state
  }

  const complete = flags['dry-run']
    ? { ...flags, 'new-password': flags['new-password'] ?? ['generate'] }
    : flags
  const unprompted = canAsk() ? [] : (['admin-password'] as const)
  requireFlags(complete, 'source', 'user', 'admin', ...unprompted, 'new-password', 'store')
  const rotation = await readNewRotation(complete, run)
  const { admins, store, ...passwords } = await readSecrets(complete, rotation, run, due?.store)
  const { request, ports, utility, invocationWith, warnings } = await discoverRotation(
    flags,
    rotation,
    run,
  )
  const invocation = await invocationWith({ store: store.description, admins: admins.names })
  const ofStore = await storeWarnings(() => store, request)
  const confirm = async (question: Question) => {
    if (question.about === 'takeover') return askToTakeOver(flags, question.owner, run)
    await showPlan(question.plan, invocation, [...warnings, ...ofStore])
    const isFinal = question.plan.rollback.possible === false
    if (flags['discard-pending'])
      run.listeners.note('The pending rotation in the store is discarded first, if there is one.')
    return ask(
      flags,
      isFinal ? "You won't be able to roll back. Continue?" : 'Change the password?',
    )
  }
  const withoutFlag = !flags.yes && canAsk() ? 'ask' : 'refused'
  const noRollback = flags['no-rollback'] ? 'accepted' : withoutFlag
  const state = await startRotation(
    {
      ...request,
      ...passwords,
      invocation,
      familyClusters,
      noRollback,
      discardPending: flags['discard-pending'] ?? false,
      schedule: due?.schedule,
    },
    {
      ...ports,
      ...admins.ports,
      ...(await writingPorts(flags, utility, run)),
      store,
      confirm,
      ...run.begin(),
    },
  )
  const { plan, stopped } = state
  if (request.dryRun && plan !== null && stopped?.problems.length === 0)
    await showPlan(plan, invocation, [...warnings, ...ofStore])
  // Another tool may have overwritten the password.
  if (stopped?.problems[0]?.code === 'OLD_PASSWORD_REFUSED')
    for (const text of ofStore) run.listeners.note(text)
  return state
}

/** Runs one step at a time, because each may prompt. */
const readSecrets = async (
  flags: StartFlags,
  { named, users, options }: NewRotation,
  run: Run,
  opened?: Store,
) => {
  const typedForms = readCurrentPasswords(flags['current-password'], users)
  const newForms = readNewPasswords(flags['new-password'], users)
  for (const user of users.map(userKey)) requireValueFor(newForms.get(user), 'new-password', user)
  const { skip } = options
  const secrets = secretSource(currentAws())
  const clusters = [...named, ...skip.flatMap((value) => readClusterRef(value) ?? [])]
  // The store first, so that the prompts come in the same order as in `resume`.
  const use = {
    family: run.line.family,
    users: users.map(userKey),
    mayCreate: true,
    note: run.listeners.note,
  }
  const store = opened ?? (await storeForChange(await openStore(flags, use), flags, use.users))
  const admins = await readAdminsAndApprovers(flags, { clusters, skip, users })
  const first = use.users[0] as UserKey
  // Of two alternating users, one has the current password and the other gets the new one.
  const inUse = flags.alternate ? userOf(use.users, (await store.read(first)).current) : null
  if (inUse !== null) {
    typedForms.delete(otherUser(use.users, inUse))
    newForms.delete(inUse)
  }
  // The setting of a family or a job is outdated after the first rotation, so only a person's
  // overrides the store.
  const overridesStore = run.line.flags.includes('--current-password') && !flags.due
  for (const user of overridesStore ? [] : [...typedForms.keys()]) {
    if ((await store.read(inUse === null ? user : first)).current?.password) typedForms.delete(user)
  }
  const typedPasswords = await resolveCurrentPasswords(typedForms, secrets)
  const newPasswords = await resolveNewPasswords(newForms, secrets)
  for (const [user, password] of newPasswords) {
    if (!(password instanceof Secret) || !typedPasswords.get(inUse ?? user)?.equals(password))
      continue
    throw usageError('SAME_PASSWORD', `the new password of ${user} is the same as the current one`)
  }
  return { admins, store, typedPasswords, newPasswords }
}

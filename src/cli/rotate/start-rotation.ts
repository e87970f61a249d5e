import { readClusterRef } from '../../clusters/cluster.js'
import { usageError } from '../../common/errors.js'
import { userKey } from '../../common/hsm-user.js'
import { Secret } from '../../common/secret.js'
import { canAsk } from '../../host/terminal/prompt.js'
import type { Plan } from '../../rotation/plan.js'
import type { Question } from '../../rotation/ports.js'
import { startRotation } from '../../rotation/start.js'
import type { RotationState } from '../../rotation/state.js'
import { secretSource } from '../../secrets/secret-source.js'
import { openStore } from '../inputs/open-store.js'
import { readNewPasswords, readPasswords, resolveNewPasswords, resolvePasswords } from '../inputs/passwords.js'
import type { FlagValues } from '../options/flags.js'
import { requireFlag } from '../options/required.js'
import type { Run } from '../progress/with-progress.js'
import { renderPlan } from '../views/plan.js'
import { ask, askToTakeOver, invocationOf, readPeople, writingPorts } from './engine-inputs.js'
import { type NewRotation, planOnly, prepare, readNewRotation } from './plan-rotation.js'

type StartFlags = FlagValues<'rotate start'>

interface Start {
  readonly flags: StartFlags
  readonly run: Run
  readonly version: string
  /** Throws if the plan may not be carried out. */
  readonly checkPlan: (plan: Plan) => void
  /** Shows the plan and its warnings. */
  readonly show: (text: string) => void
}

const REQUIRED = { admin: 'admin', 'new-password': 'generate', store: 'file:passwords.age' }

/** `rotate start`, from its flags to the engine. A dry run without an admin or a store only plans. */
export const runStart = async (start: Start): Promise<RotationState> => {
  const { flags, run, version, checkPlan } = start
  const endpointUrl = flags['endpoint-url']
  const present = async (plan: Plan, text: string, warnings: readonly string[]) => {
    checkPlan(plan)
    await run.listeners.beforeQuestion()
    start.show([text, ...warnings].join('\n'))
  }
  if (flags['dry-run'] && (flags.admin === undefined || flags.store === undefined)) {
    const { state, warnings } = await planOnly(flags, run, version)
    const unchecked = "Logins and the store weren't checked. To check them, add --admin and --store."
    if (state.plan !== null)
      await present(state.plan, renderPlan(state.plan, { endpointUrl }), [...warnings, unchecked])
    return state
  }

  const complete = flags['dry-run'] ? { ...flags, 'new-password': flags['new-password'] ?? ['generate'] } : flags
  const rotation = await readNewRotation(complete, run, REQUIRED)
  const { people, store, ...passwords } = await gatherSecrets(complete, rotation, run)
  const { request, ports, utility, identities, warningsFor } = await prepare(flags, rotation, run)
  const presentAll = (plan: Plan) =>
    present(plan, renderPlan(plan, { store, bakeMs: request.bakeMs, endpointUrl }), [
      ...warningsFor(plan),
      ...(flags.lock ? [] : ['Other hosts can start the same rotation. To prevent that, add --lock dynamodb:TABLE.']),
    ])
  const confirm = async (question: Question) => {
    if (question.about === 'takeover') return askToTakeOver(flags, question.owner, run)
    await presentAll(question.plan)
    const isFinal = question.plan.rollback.possible === false
    return ask(flags, isFinal ? "You won't be able to roll back. Continue?" : 'Change the password?')
  }
  const invocation = invocationOf(flags, run, { version, identities, store: store.description, admins: people.names })
  const unlessAccepted = !flags.yes && canAsk() ? 'ask' : 'refused'
  const state = await startRotation(
    { ...request, ...passwords, invocation, noRollback: flags['no-rollback'] ? 'accepted' : unlessAccepted },
    { ...ports, ...people.ports, ...(await writingPorts(flags, utility, run)), store, confirm, ...run.begin() },
  )
  if (request.dryRun && state.plan !== null && state.stopped?.problems.length === 0) await presentAll(state.plan)
  return state
}

/** Everything that may prompt, one after the other. */
const gatherSecrets = async (flags: StartFlags, { named, users, options }: NewRotation, run: Run) => {
  const typedForms = readPasswords('--current-password', flags['current-password'], users)
  const newForms = readNewPasswords(flags['new-password'], users)
  for (const user of users.map(userKey)) {
    requireFlag(newForms.get(user), `--new-password for ${user}`, `--new-password ${user}=generate`)
  }
  const { skip } = options
  const secrets = secretSource()
  const clusters = [...named, ...skip.flatMap((value) => readClusterRef(value) ?? [])]
  const people = await readPeople(flags, { clusters, skip, users })
  const store = await openStore(flags, {
    family: run.line.family,
    users: users.map(userKey),
    region: named[0]?.region,
    mayCreate: true,
    note: (text) => run.listeners.say(text),
  })
  // The family's setting is outdated after the first rotation, so only a typed flag overrides the store.
  const forms = new Map(typedForms.forms)
  for (const user of run.line.flags.includes('--current-password') ? [] : [...forms.keys()]) {
    if ((await store.read(user)).current?.password) forms.delete(user)
  }
  const typedPasswords = await resolvePasswords({ ...typedForms, forms }, secrets)
  const newPasswords = await resolveNewPasswords(newForms, secrets)
  for (const [user, password] of newPasswords) {
    if (!(password instanceof Secret) || !typedPasswords.get(user)?.equals(password)) continue
    throw usageError('SAME_PASSWORD', `the new password of ${user} is the same as the current one`)
  }
  return { people, store, typedPasswords, newPasswords }
}

import { LockstepError, OperatorError } from '../../common/errors.js'
import { type HsmUserRef, parseUserRef, type UserKey, userKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import { codeOf, type Problem } from '../../common/problems/problem.js'
import type { Job, JobSecret } from '../../doctor/job.js'
import { secretVariable } from '../../host/shell/secret-variables.js'
import { canAsk } from '../../host/terminal/prompt.js'
import { LoginGate } from '../../locks/failed-logins/login-gate.js'
import { readNotifying } from '../../notifications/notify-form.js'
import { checkSigners } from '../../rotation/preflight/preflight.js'
import { secretsOf } from '../../rotation/record/alternate.js'
import type { TargetCheck } from '../../rotation/start.js'
import { listedAdmin } from '../../rotation/steps/admin-login.js'
import { generatePassword, requireNewPassword, requireTypable } from '../../secrets/password.js'
import { parseNewPassword, parseUserSecret } from '../../secrets/secret-form.js'
import { secretSource } from '../../secrets/secret-source.js'
import { parseStoreForm } from '../../store/store-form.js'
import type { Output } from '../base-command.js'
import { wordsFor } from '../catalog/catalog.js'
import { type FlagValues, requireValueFor } from '../options/flags.js'
import { parseClusterRef, parseClusterSecret } from '../options/values.js'
import { openListeners } from '../progress/listeners.js'
import { planOnly } from '../rotate/plan-rotation.js'
import { readAdmins } from './admins.js'
import { currentAws } from './aws.js'
import { discoveryScope } from './clusters.js'
import { readLock, rotationState } from './locks.js'
import { openStore } from './open-store.js'
import { readCurrentPasswords, readNewPasswords } from './passwords.js'
import { readApprovals, type Scope } from './signing.js'

type Flags = FlagValues<'doctor'>

/** @throws {OperatorError} exit 2 */
export const readJob = async (flags: Flags, output: Output): Promise<Job> => {
  const { line } = output
  const clusters = [flags.source ?? [], flags.destination ?? []].flat().map(parseClusterRef)
  const userRefs = (flags.user ?? []).map(parseUserRef)
  const users = userRefs.map(userKey)
  // These calls refuse the flags that a start would refuse.
  const withPassword = { ...flags, 'admin-password': flags['admin-password'] ?? ['prompt'] }
  const admins =
    flags.admin === undefined || clusters.length === 0 ? [] : readAdmins(withPassword, clusters)
  readCurrentPasswords(flags['current-password'], userRefs)
  const forms = readNewPasswords(flags['new-password'] ?? ['generate'], userRefs)
  const newPasswords = [...forms].map(([user, form]) => {
    return [
      user,
      form.kind === 'store' ? form : form.kind === 'current' ? form.kind : generatePassword(),
    ] as const
  })
  const start = { ...output, line: { ...line, command: 'rotate start' } }
  return {
    aws: currentAws(),
    clusters,
    scope: await discoveryScope(flags),
    utility: flags.utility,
    users,
    alternate: flags.alternate ?? false,
    secrets: jobSecretsOf(flags, users, line.flags.includes('--current-password')),
    newPasswords: new Map(newPasswords),
    store:
      flags.store === undefined
        ? null
        : { form: parseStoreForm(flags.store), open: () => open(flags, users, line.family) },
    lock: readLock(flags),
    notifying: readNotifying(flags),
    plan: () => plan(flags, start, { clusters, admins, users: userRefs }),
    canAsk: canAsk(),
  }
}

const open = async (flags: Flags, users: readonly UserKey[], family: string | null) => {
  const key = flags['store-identity'] ?? flags['store-passphrase']
  const wouldPrompt =
    key === undefined ? !secretVariable('LOCKSTEP_STORE_PASSPHRASE') : key === 'prompt'
  const secrets = secretSource(currentAws(), { mayAsk: () => false })
  try {
    return await openStore(flags, {
      family,
      users,
      mayCreate: true,
      mayPrompt: false,
      secrets,
      note: () => undefined,
    })
  } catch (error) {
    if (error instanceof LockstepError && error.code === 'STORE_KEYS' && wouldPrompt && canAsk())
      return null
    throw error
  }
}

/** Shorter than a rotation's, so that you don't wait minutes for an HSM that doesn't respond. */
const RESPONSE_TIMEOUT = '20s'

const plan = async (flags: Flags, output: Output, scope: Scope): ReturnType<Job['plan']> => {
  const { line, note } = output
  const listeners = await openListeners({ flags: {}, line, json: true, note })
  const begin = () => ({ signal: new AbortController().signal, onEvent: () => undefined })
  const defaults = {
    user: flags.user ?? [],
    'response-timeout': flags['response-timeout'] ?? RESPONSE_TIMEOUT,
  }
  const checkAdmin = scope.admins.length === 0 ? undefined : await adminCheck(flags, scope)
  const run = { line, output, listeners, begin }
  return planOnly({ ...flags, ...defaults, rollout: 'all-at-once' }, run, checkAdmin)
}

/** What would stop a start before the admin's first login. */
const adminCheck = async (flags: Flags, scope: Scope): Promise<TargetCheck> => {
  const openApprovals = await readApprovals(flags, scope)
  // Nothing is signed, so there is no rotation to name or report to.
  const approvals = openApprovals({
    rotationId: null,
    signal: AbortSignal.abort(),
    onEvent: async () => undefined,
  })
  const { failedLogins, clock } = await rotationState(flags, 'cloudhsm-cli', () => undefined)
  const gate = new LoginGate(failedLogins, {
    lockoutLimit: flags['lockout-limit'],
    now: () => clock.now(),
  })
  const admins = new Map(scope.admins.map((admin) => [admin.cluster.clusterId, admin]))
  const adminOf = (clusterId: ClusterId) =>
    requireValueFor(admins.get(clusterId), 'admin', clusterId)
  return async (targets) => {
    checkSigners({ approvals, ports: { adminOf } }, targets)
    for (const { target, inspection } of targets) {
      const { user } = adminOf(target.clusterId)
      // Unanswered logins don't count once one clone accepts the password.
      await gate.check(
        { target, user: listedAdmin(user, target, inspection?.users ?? []), isAdmin: true },
        true,
      )
    }
  }
}

const _toProse = (problem: Problem): OperatorError => {
  const [message, ...next] = wordsFor(problem)
  return new OperatorError(codeOf(problem), message, { next })
}

/**
 * @param overridesStore whether `--current-password` was typed; the family's setting counts only if
 *   the store has none
 */
const jobSecretsOf = (
  flags: Flags,
  users: readonly UserKey[],
  overridesStore: boolean,
): readonly JobSecret[] => {
  const admin = (flags['admin-password'] ?? (flags.admin === undefined ? [] : ['prompt'])).map(
    (text): JobSecret => {
      const use = { flag: '--admin-password', what: "admin's password", ofUser: true }
      const validate: JobSecret['validate'] = (password) => requireTypable(password, 'the admin')
      return { form: parseClusterSecret(text, use.flag).value, use, validate }
    },
  )
  const ofUsers = (
    kind: 'current' | 'new',
    user: HsmUserRef | null,
    check: typeof requireTypable,
  ) => {
    const names = (user === null ? users : [userKey(user)]).join(', ') || 'the user'
    const validate: JobSecret['validate'] = (password) => check(password, names)
    return {
      use: { flag: `--${kind}-password`, what: `${kind} password of ${names}`, ofUser: true },
      validate,
    }
  }
  const current = (flags['current-password'] ?? []).map((text): JobSecret => {
    const { form, user } = parseUserSecret(text, '--current-password')
    const stored =
      user && !flags.alternate ? [userKey(user)] : secretsOf({ users, alternate: flags.alternate })
    const isFallback = !overridesStore && flags.store !== undefined && users.length > 0
    return {
      form,
      ...ofUsers('current', user, requireTypable),
      ...(isFallback && { unlessStored: stored }),
    }
  })
  const next = (flags['new-password'] ?? []).flatMap((text): JobSecret[] => {
    const { form, user } = parseNewPassword(text, '--new-password')
    if (form.kind === 'generate' || form.kind === 'current' || form.kind === 'store') return []
    return [{ form, ...ofUsers('new', user, requireNewPassword) }]
  })
  const { forms, key } = readNotifying(flags)
  const urls = forms.flatMap((form) =>
    form.kind === 'webhook' && !(form.url instanceof URL) ? [form.url] : [],
  )
  return [
    ...admin,
    ...current,
    ...next,
    ...(key === null
      ? []
      : [{ form: key, use: { flag: '--notify-secret', what: 'key that signs notifications' } }]),
    ...urls.map((form) => ({ form, use: { flag: '--notify', what: 'URL of a webhook' } })),
  ]
}

import type { ClusterRef } from '../domain/cluster.js'
import { showClusterRef } from '../domain/cluster.js'
import { type OperatorError, usageError } from '../domain/errors.js'
import { type HsmUserRef, sameName, sameUser, userKey } from '../domain/hsm-user.js'
import { parseUserRef } from '../domain/hsm-user-text.js'
import type { Approver, Signer } from '../domain/signing/signer.js'
import {
  type ApproverForm,
  parseApprover,
  parseApproverKey,
  parseOfficerFactor,
  parseUserFactor,
  type SignerForm,
} from '../domain/signing/signer-form.js'
import type { Signing } from '../use-cases/rotation/ceremonies/signing.js'
import type { Wiring } from '../wiring.js'
import { isMeant } from './officers.js'
import type { FlagValues, SomeFlagValues } from './options/flags.js'
import { parseTime } from './options/values.js'

/** Flags that say who signs, as oclif hands them over. */
export type SigningFlagValues = SomeFlagValues<'APPROVALS'> & FlagValues<'wait-for-approval'>

/** Who takes part in what is signed. */
export interface SigningFor {
  /** All that take part, or may later. */
  readonly clusters: readonly ClusterRef[]
  /** The officer of each cluster. */
  readonly officers: readonly { readonly cluster: ClusterRef; readonly user: HsmUserRef }[]
  readonly users: readonly HsmUserRef[]
}

/** What flags say of who signs, read but not opened. */
interface SigningForms {
  readonly approvers: readonly ApproverForm[]
  readonly officers: readonly Omit<ApproverForm, 'name'>[]
  readonly users: readonly { readonly user: HsmUserRef; readonly signer: SignerForm }[]
}

/**
 * Reads who signs what, with everybody's public key.
 * @throws {OperatorError} exit 2: `SIGNER_MALFORMED`, `SIGNER_TWICE`, `SIGNER_FOR_NOBODY`, `KEY_MISSING`, `KEY_SHARED`, `BAD_TIME`,
 * `PACKET_UNWRITABLE`, and those of reading a key
 */
export const readSigning = async (flags: SigningFlagValues, about: SigningFor, wiring: Wiring): Promise<Signing> => {
  const forms: SigningForms = {
    approvers: (flags.approver ?? []).map(parseApprover),
    officers: (flags['officer-mfa'] ?? []).map(parseOfficerFactor),
    users: (flags['user-mfa'] ?? []).map(parseUserFactor),
  }
  const waitMs = parseTime(flags['wait-for-approval'], '--wait-for-approval')
  refuseForNobody(forms, about)
  const keys = await readKeys(flags['approver-key'] ?? [], wiring)
  const signers = new Map<string, Promise<Signer>>()
  const open = async (name: string, form: SignerForm, flag: string): Promise<Approver> => {
    const publicKey = keys.get(name.toLowerCase())
    if (publicKey === undefined) throw keyMissing(name, flag)
    const key = JSON.stringify(form)
    const opening = signers.get(key) ?? wiring.signer(form)
    signers.set(key, opening)
    return { name, publicKey, signer: await opening }
  }
  const approvers = await Promise.all(
    forms.approvers.map(async ({ cluster, name, signer }) => ({
      cluster,
      approver: await open(name, signer, '--approver'),
    })),
  )
  const officers = new Map<string, Approver>()
  for (const { cluster, user } of about.officers) {
    const own = forms.officers.find((one) => one.cluster !== null && isMeant(cluster, one.cluster))
    const form = own ?? forms.officers.find((one) => one.cluster === null)
    if (form !== undefined) officers.set(cluster.clusterId, await open(user.name, form.signer, '--officer-mfa'))
  }
  const users = await Promise.all(
    forms.users.map(async ({ user, signer }) => ({ user, approver: await open(user.name, signer, '--user-mfa') })),
  )
  return {
    approversOn: (clusterId) => {
      const own = approvers.filter(({ cluster }) => cluster?.clusterId === clusterId).map(({ approver }) => approver)
      const common = approvers.filter(({ cluster }) => cluster === null).map(({ approver }) => approver)
      return [...own, ...common.filter(({ name }) => !own.some((one) => sameName(one.name, name)))]
    },
    officerFactorOn: (clusterId) => officers.get(clusterId) ?? null,
    userFactor: (key) => users.find(({ user }) => sameUser(user, parseUserRef(key)))?.approver ?? null,
    waitMs,
    maySelfApprove: flags['allow-self-approval'] ?? false,
  }
}

/**
 * Public keys by name, in lower case.
 * @throws {OperatorError} exit 2: `KEY_MALFORMED`, `KEY_TWICE`, `KEY_SHARED`, and those of reading one
 */
export const readKeys = async (texts: readonly string[], wiring: Wiring): Promise<ReadonlyMap<string, string>> => {
  const keys = new Map<string, string>()
  for (const { name, path } of texts.map(parseApproverKey)) {
    if (keys.has(name.toLowerCase())) throw usageError('KEY_TWICE', `--approver-key is given twice for ${name}`)
    const publicKey = await wiring.publicKey(path, '--approver-key')
    const other = [...keys].find(([, known]) => known === publicKey)
    // One person would be counted as two.
    if (other !== undefined) {
      throw usageError('KEY_SHARED', `--approver-key gives ${name} the same key as ${other[0]}`, [
        'each of them has a key of their own: compare the files',
      ])
    }
    keys.set(name.toLowerCase(), publicKey)
  }
  return keys
}

const refuseForNobody = ({ approvers, officers, users }: SigningForms, about: SigningFor): void => {
  const flagged = [
    ...approvers.map(({ cluster, name }) => ({ flag: '--approver', cluster, of: name.toLowerCase() })),
    ...officers.map(({ cluster }) => ({ flag: '--officer-mfa', cluster, of: '' })),
    ...users.map(({ user }) => ({ flag: '--user-mfa', cluster: null, of: userKey(user).toLowerCase() })),
  ]
  const seen = new Set<string>()
  for (const { flag, cluster, of } of flagged) {
    if (cluster !== null && !about.clusters.some((one) => isMeant(one, cluster))) {
      throw usageError(
        'SIGNER_FOR_NOBODY',
        `${flag} names ${showClusterRef(cluster)}, which takes no part`,
        about.clusters.map((one) => `${flag} ${showClusterRef(one)}=${flag === '--approver' ? 'NAME=' : ''}SIGNER`),
      )
    }
    const key = `${flag} ${cluster?.clusterId ?? ''} ${of}`
    if (seen.has(key)) throw usageError('SIGNER_TWICE', `${flag} is given twice for ${whom(of, cluster)}`)
    seen.add(key)
  }
  const stranger = users.find(({ user }) => !about.users.some((one) => sameUser(one, user)))
  if (stranger === undefined) return
  throw usageError('SIGNER_FOR_NOBODY', `--user-mfa names ${userKey(stranger.user)}, which takes no part`, [
    ...about.users.map((user) => `--user-mfa ${userKey(user)}=SIGNER`),
  ])
}

const whom = (of: string, cluster: ClusterRef | null): string => {
  const where = cluster === null ? 'every cluster that is not named' : showClusterRef(cluster)
  return of === '' ? where : `${of}${cluster === null ? '' : ` on ${where}`}`
}

const keyMissing = (name: string, flag: string): OperatorError =>
  usageError(
    'KEY_MISSING',
    `${flag} names ${name}, and no public key of ${name} is given, so that nobody could check what is signed`,
    [`--approver-key ${name}=FILE`],
  )

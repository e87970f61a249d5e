import { type ClusterRef, readClusterRef } from '../../clusters/cluster.js'
import { usageError } from '../../common/errors.js'
import type { HsmUserRef } from '../../common/hsm-user.js'
import { parseAdmin } from '../../common/hsm-user.js'
import { isRotationId, type RotationId } from '../../common/ids.js'
import { parseSecretForm, readSecretForm } from '../../secrets/secret-form.js'

/** @throws {OperatorError} exit 2: `BAD_CLUSTER_REFERENCE` */
export const parseClusterRef = (text: string): ClusterRef => {
  const ref = readClusterRef(text)
  if (ref !== null) return ref
  throw usageError('BAD_CLUSTER_REFERENCE', `"${text}" does not name a cluster`, [
    ...slipIn(text),
    'write cluster-id, region/cluster-id or profile:region/cluster-id, e.g. eu-west-1/cluster-abcdefghijk',
    'lockstep clusters list',
  ])
}

/** Why a text that looks like a cluster ID isn't one. Source: CloudHSM v2 API model. */
const slipIn = (text: string): string[] => {
  const id = /(?:^|\/)cluster-([^/]*)$/.exec(text)?.[1]
  if (id === undefined) return []
  const strange = [...new Set(id.replace(/[2-7a-zA-Z]/g, ''))]
  if (strange.length > 0) return [`no cluster ID has ${strange.map((one) => `"${one}"`).join(' or ')} in it`]
  return id.length < 11 || id.length > 16 ? [`${id.length} characters follow "cluster-", and 11 are usual`] : []
}

/** Parses `[CLUSTER=]NAME`. */
export const parseClusterAdmin = (text: string): { cluster: ClusterRef | null; value: HsmUserRef } => {
  const at = text.indexOf('=')
  if (at < 0) return { cluster: null, value: parseAdmin(text) }
  return { cluster: parseClusterRef(text.slice(0, at)), value: parseAdmin(text.slice(at + 1)) }
}

/** Parses `[CLUSTER=]SECRET`. Paths and commands may contain `=` too. */
export const parseClusterSecret = (text: string, flag: string) => {
  const [, name = '', rest = ''] = /^([^=]*)=(.*)$/s.exec(text) ?? []
  const [cluster, value] = [readClusterRef(name), readSecretForm(rest)]
  return cluster && value ? { cluster, value } : { cluster: null, value: parseSecretForm(text, flag) }
}

/** @throws {OperatorError} `ROTATION_MALFORMED` (exit 2) */
export const parseRotationId = (text: string): RotationId => {
  if (isRotationId(text)) return text
  throw usageError('ROTATION_MALFORMED', `"${text}" is not the ID of a rotation`, ['lockstep rotate list'])
}

const UNIT_MS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }

/**
 * A time such as `90s`, `10m`, `1h` or `90d`, in milliseconds. A bare number is seconds.
 * @throws {OperatorError} `BAD_TIME` (exit 2)
 */
export const parseTime = (text: string, flag: string): number => {
  const [, count, unit = 's'] = /^(\d{1,6})([smhd])?$/.exec(text) ?? []
  if (count !== undefined) return Number(count) * (UNIT_MS[unit] ?? 0)
  throw usageError('BAD_TIME', `${flag} "${text}" isn't a time`, ['Use a whole number and s, m, h or d, e.g. 90s.'])
}

/**
 * In milliseconds; undefined if the flag isn't set.
 * @throws {OperatorError} `BAD_TIME` (exit 2)
 */
export const parseResponseTimeout = (text: string | undefined): number | undefined => {
  if (text === undefined) return undefined
  const ms = parseTime(text, '--response-timeout')
  if (ms > 0 && ms <= 3_600_000) return ms
  throw usageError('BAD_TIME', `--response-timeout "${text}" isn't between 1s and 1h`)
}

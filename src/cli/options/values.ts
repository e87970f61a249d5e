import { type ClusterRef, readClusterRef } from '../../clusters/cluster.js'
import { usageError } from '../../common/errors.js'
import { type HsmUserRef, parseAdmin } from '../../common/hsm-user.js'
import { isRotationId, type RotationId } from '../../common/ids.js'
import { formatList } from '../../common/text.js'
import { parseSecretForm, readSecretForm } from '../../secrets/secret-form.js'

/** @throws {OperatorError} exit 2: `BAD_CLUSTER_REFERENCE` */
export const parseClusterRef = (text: string): ClusterRef => {
  const ref = readClusterRef(text)
  if (ref !== null) return ref
  throw usageError('BAD_CLUSTER_REFERENCE', `"${text}" isn't a cluster`, [
    explainClusterId(text) ?? 'Use REGION/CLUSTER-ID, PROFILE:REGION/CLUSTER-ID or the ID alone.',
    { text: 'See your clusters', command: 'lockstep clusters list' },
  ])
}

/** Why a text that looks like a cluster ID isn't one. Source: CloudHSM v2 API model. */
const explainClusterId = (text: string): string | null => {
  const id = /(?:^|\/)cluster-([^/]*)$/.exec(text)?.[1]
  if (id === undefined) return null
  const invalid = [...new Set(id.replace(/[2-7a-zA-Z]/g, ''))].map((character) => `"${character}"`)
  if (invalid.length > 0) return `A cluster ID never contains ${formatList(invalid, 'or')}.`
  return id.length < 11 || id.length > 16
    ? `An ID has 11 to 16 characters after "cluster-", not ${id.length}.`
    : null
}

/** Parses `[CLUSTER=]NAME`. */
export const parseClusterAdmin = (
  text: string,
): { cluster: ClusterRef | null; value: HsmUserRef } => {
  const at = text.indexOf('=')
  if (at < 0) return { cluster: null, value: parseAdmin(text) }
  return { cluster: parseClusterRef(text.slice(0, at)), value: parseAdmin(text.slice(at + 1)) }
}

/** Parses `[CLUSTER=]SECRET`. Paths and commands may contain `=` too. */
export const parseClusterSecret = (text: string, flag: string) => {
  const [, name = '', rest = ''] = /^([^=]*)=(.*)$/s.exec(text) ?? []
  const [cluster, value] = [readClusterRef(name), readSecretForm(rest)]
  return cluster && value
    ? { cluster, value }
    : { cluster: null, value: parseSecretForm(text, flag) }
}

export const FIND_ROTATION = {
  text: 'See the rotations of this host',
  command: 'lockstep rotate list',
}

/** @throws {OperatorError} `ROTATION_MALFORMED` (exit 2) */
export const parseRotationId = (text: string): RotationId => {
  if (isRotationId(text)) return text
  throw usageError('ROTATION_MALFORMED', `"${text}" isn't a rotation ID`, [FIND_ROTATION])
}

const UNIT_MS: Readonly<Record<string, number>> = {
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
}

/**
 * A time such as `90s`, `10m`, `1h` or `90d`, in milliseconds. A bare number is seconds.
 * @throws {OperatorError} `BAD_TIME` (exit 2)
 */
export const parseTime = (text: string, flag: string): number => {
  const [, count, unit = 's'] = /^(\d{1,6})([smhd])?$/.exec(text) ?? []
  if (count !== undefined) return Number(count) * (UNIT_MS[unit] ?? 0)
  throw usageError('BAD_TIME', `${flag} "${text}" isn't a time`, [
    'Use a whole number and s, m, h or d, e.g. 90s.',
  ])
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

/** A type that keeps values of the same shape apart: an `HsmId` can't be passed as an `EniIp`. */
type Branded<T, Name extends string> = T & { readonly __brand: Name }

/**
 * A cluster's ID: `cluster-` and 11 to 16 characters of base 32 (no 0, 1, 8, 9). Source: CloudHSM
 * v2 API model. Longer IDs are accepted because AWS has lengthened those of other services.
 */
export type ClusterId = Branded<string, 'ClusterId'>

/**
 * An HSM's ID: `hsm-` and a suffix like that of a `ClusterId`. When AWS replaces an HSM, the new
 * HSM has a new ID. Source: CloudHSM v2 API model.
 */
export type HsmId = Branded<string, 'HsmId'>

/** The address of an HSM's network interface: IPv4, or IPv6 in its shortest form. */
export type EniIp = Branded<string, 'EniIp'>

/** The name of an AWS Region, such as `eu-west-1`. */
export type RegionName = Branded<string, 'RegionName'>

/** A SHA-256 hash in lowercase hexadecimal. */
export type Sha256 = Branded<string, 'Sha256'>

const CLUSTER_ID = /^cluster-([2-7a-zA-Z]{11,16}|[0-9a-zA-Z]{17,40})$/
const HSM_ID = /^hsm-([2-7a-zA-Z]{11,16}|[0-9a-zA-Z]{17,40})$/
const REGION = /^[a-z]{2,4}(-[a-z]+)+-\d+$/

/** What an error expects in place of a mistyped Region. A real one could look like advice. */
export const REGION_FORM = 'a Region, of the form xx-east-1'

/** Tells whether a text has the form of a `ClusterId`. The cluster may not exist. */
export function isClusterId(text: string): text is ClusterId {
  return CLUSTER_ID.test(text)
}

/** Tells whether a text has the form of an `HsmId`. The HSM may not exist. */
export function isHsmId(text: string): text is HsmId {
  return HSM_ID.test(text)
}

/** Tells whether a text has the form of a Region's name. The Region may not exist. */
export function isRegionName(text: string): text is RegionName {
  return REGION.test(text)
}

/**
 * Tells whether a text looks like a Region, a cluster, an HSM or a server ID, even a mistyped one.
 * Errors may quote such a text. They must not quote any other, which may be a misplaced password.
 */
export function looksLikeLocation(text: string): boolean {
  return isRegionName(text) || /^\d{1,3}$|(^|\/)(cluster|hsm)-\w*$/.test(text)
}

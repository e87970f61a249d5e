/** Where something is in AWS, and the identity that reaches it. It has no secrets. */
export interface AwsLocation {
  /** Twelve digits; null if AWS didn't say. */
  readonly account: string | null
  /** Null for credentials that come from no named profile. */
  readonly profile: string | null
  readonly roleArn: string | null
  readonly region: string
  readonly isSimulator: boolean
}

/** Everything that a run uses in AWS. */
export interface AwsLocations {
  /** The source first. */
  readonly clusters: readonly (AwsLocation & { readonly clusterId: string })[]
  /** Null unless the store is in Secrets Manager. */
  readonly store: AwsLocation | null
  /** Null without a lock table. */
  readonly lock: (AwsLocation & { readonly table: string }) | null
}

export const NO_LOCATIONS: AwsLocations = { clusters: [], store: null, lock: null }

/** For example `111122223333 (profile prod, role Rotation)` or `SIMULATOR 111122223333`. */
export const formatAccount = ({ account, profile, roleArn, isSimulator }: AwsLocation): string => {
  const identity = [
    profile && `profile ${profile}`,
    roleArn && `role ${roleArn.split('/').at(-1)}`,
  ].filter(Boolean)
  const name = isSimulator ? `SIMULATOR ${account ?? ''}`.trim() : (account ?? 'unknown account')
  return identity.length === 0 ? name : `${name} (${identity.join(', ')})`
}

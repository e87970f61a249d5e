/** Cloned clusters for a test: a source in us-east-1 and a destination in eu-west-1. */
export interface TestFamily {
  readonly source: string
  readonly destination: string
  /** An optional second destination. */
  readonly third?: string
  /** Its entry in a fleet file. */
  readonly spec: object
}

export interface FamilyOptions {
  /** A number of HSMs (default: 1), or a list as in a fleet file. */
  readonly source?: number | readonly object[]
  readonly destination?: number | readonly object[]
  /**
   * Added to the two admins and two crypto users. A user with the same name replaces the default.
   */
  readonly users?: readonly { readonly name: string }[]
  /** Whether the destination was made from the source's backup. */
  readonly cloned?: boolean
  /** Overrides fields of the cluster in the fleet file. */
  readonly destinationFields?: object
  readonly sourceFields?: object
  /** Adds a second destination in ap-south-1, with these HSMs. */
  readonly third?: number | readonly object[]
  readonly thirdFields?: object
  /** For all clusters. Default: `hsm2m.medium`. */
  readonly hsmType?: string
}

export const ADMIN_PASSWORD = 'TEST-officer-1'
export const OLD_PASSWORD = 'TEST-old-1'
export const OLD_BATCH_PASSWORD = 'TEST-old-2'

const USERS = [
  { type: 'CO', name: 'admin', password: ADMIN_PASSWORD },
  { type: 'CO', name: 'second_officer', password: 'TEST-officer-2' },
  { type: 'CU', name: 'app_crypto', password: OLD_PASSWORD },
  { type: 'CU', name: 'app_batch', password: OLD_BATCH_PASSWORD },
]

/**
 * Give each test its own family, so that tests can share a simulator.
 * @param name at most 11 letters; becomes part of the cluster IDs
 */
export const testFamily = (name: string, options: FamilyOptions = {}): TestFamily => {
  const { source = 1, destination = 1, users: others = [], cloned = true } = options
  const {
    destinationFields = {},
    sourceFields = {},
    third,
    thirdFields = {},
    hsmType = 'hsm2m.medium',
  } = options
  const sourceId = `cluster-${name.padEnd(11, 'x')}src`
  const destinationId = `cluster-${name.padEnd(11, 'x')}dst`
  const thirdId = `cluster-${name.padEnd(11, 'x')}trd`
  const clusters = [
    { clusterId: sourceId, region: 'us-east-1', hsmType, hsms: source, ...sourceFields },
    {
      clusterId: destinationId,
      region: 'eu-west-1',
      hsmType,
      hsms: destination,
      ...(cloned ? { clonedFrom: sourceId } : {}),
      ...destinationFields,
    },
    ...(third === undefined
      ? []
      : [
          {
            clusterId: thirdId,
            region: 'ap-south-1',
            hsmType,
            hsms: third,
            clonedFrom: sourceId,
            ...thirdFields,
          },
        ]),
  ]
  return {
    source: `us-east-1/${sourceId}`,
    destination: `eu-west-1/${destinationId}`,
    ...(third === undefined ? {} : { third: `ap-south-1/${thirdId}` }),
    spec: { name, users: usersWith(others), clusters },
  }
}

const usersWith = (others: readonly { readonly name: string }[]) => [
  ...USERS.filter((user) => others.every((other) => other.name !== user.name)),
  ...others,
]

/** @param settings top-level keys of the fleet file, for example `behaviour` */
export const fleetOf = (
  families: readonly Pick<TestFamily, 'spec'>[],
  settings: object = {},
): object => ({
  version: 1,
  families: families.map(({ spec }) => spec),
  ...settings,
})

/** A family of hsm1.medium clusters, for `cloudhsm_mgmt_util`. */
export const cmuFamily = (name: string, options: FamilyOptions = {}): TestFamily =>
  testFamily(name, { hsmType: 'hsm1.medium', ...options })

import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import type { Aws } from '../../src/aws/aws.js'
import { loadCloudHsmSdk } from '../../src/aws/cloudhsm-sdk.js'
import { ListingCache } from '../../src/aws/listing-cache.js'
import type { RegionName } from '../../src/core/ids.js'
import { AwsError } from '../../src/simulator/aws/call.js'
import { CLOUDHSM } from '../../src/simulator/aws/cloudhsm.js'
import { AwsFaults } from '../../src/simulator/aws/faults.js'
import { CURRENT } from '../../src/simulator/aws/secret-versions.js'
import { Secrets } from '../../src/simulator/aws/secrets.js'
import { SECRETS_MANAGER } from '../../src/simulator/aws/secrets-manager.js'
import type { Call } from './calls.js'
import type { Hsms, PlacedHsm } from './hsms.js'
import type { Process } from './process.js'
import type { VirtualTime } from './virtual-time.js'

// Virtual time would run on while a command loads the SDK, so it's loaded before any world exists.
const { CloudHSMV2Client } = await loadCloudHsmSdk()

const ACCOUNT = '111122223333'

type Fields = Record<string, unknown>

/** The simulator's Secrets Manager and CloudHSM API, in virtual time and without HTTP. */
export class Cloud {
  /** The secrets of all Regions. Call `secrets.setReadLag` to make reads stale. */
  readonly secrets: Secrets
  readonly awsFaults = new AwsFaults()
  /** The Regions in which calls get no answer. */
  readonly unreachable = new Set<string>()
  /** How long an HSM of `CreateHsm` takes to become ACTIVE. */
  provisionMs = 6 * 60_000
  /** A callback that gets the zone of each `CreateHsm` first, and may throw an `AwsError`. */
  onCreateHsm = (_zone: string): void => undefined
  /**
   * A callback for each HSM that `CreateHsm` makes. It's called at once, and again when the HSM
   * becomes ACTIVE.
   */
  onHsmChanged = (_hsm: PlacedHsm): void => undefined
  /** Each Region's temporary fault, with the time at which it ends. */
  readonly #disturbances = new Map<string, { kind: 'outage' | 'throttling'; until: number }>()

  constructor(
    private readonly time: VirtualTime,
    private readonly hsms: Hsms,
    private readonly regions: readonly RegionName[],
  ) {
    this.secrets = new Secrets(hsms.fleet.switches, () => time.now())
    this.awsFaults.now = () => time.now()
  }

  /**
   * Returns what a secret really has, however stale reads are. It's null if no version has the label.
   */
  read(region: string, name: string, label = CURRENT): string | null {
    const { versions } = this.secrets.get({ account: ACCOUNT, region }, name)
    if (versions.versionWithLabel(label) === undefined) return null
    const { value } = versions.get(null, label)
    return 'SecretString' in value ? value.SecretString : null
  }

  /** Returns the values of all versions that a secret still has. */
  versionsOf(region: string, name: string): unknown[] {
    const { versions } = this.secrets.get({ account: ACCOUNT, region }, name)
    return versions.all.map(({ value }) => value)
  }

  /** Lets every call to AWS in these Regions fail for a while. Their HSMs keep working. */
  disturb(regions: readonly string[], kind: 'outage' | 'throttling', ms: number): void {
    for (const region of regions)
      this.#disturbances.set(region, { kind, until: this.time.now() + ms })
  }

  /** Overwrites a secret, as another tool would. */
  write(region: string, name: string, text: string): void {
    this.send(region, 'PutSecretValue', { SecretId: name, SecretString: text })
  }

  /**
   * Makes a call that isn't lockstep's, such as `DeleteSecret`.
   * @throws {AwsError}
   */
  send(region: string, action: string, input: Fields): object {
    const call = { account: ACCOUNT, region, accessKeyId: '', input }
    if (action === 'CreateHsm') return this.#createHsm(input)
    const output = SECRETS_MANAGER[action]?.(this, call) ?? CLOUDHSM[action]?.(this.hsms, call)
    if (output === undefined) throw new Error(`the simulator has no ${action}`)
    return output
  }

  /** Returns the AWS clients through which a run calls this cloud. */
  open(process: Process): Aws {
    const timedOutRegions = new Set<RegionName>()
    return {
      listingCache: new ListingCache(),
      callerCache: new Map(),
      timedOutRegions,
      markTimedOut: (region) => timedOutRegions.add(region),
      cloudHsm: async ({ region }) => this.#client(CloudHSMV2Client.prototype, process, region),
      secretsManager: async ({ region }) =>
        this.#client(SecretsManagerClient.prototype, process, region),
      sns: () => Promise.reject(new Error('only the simulator has SNS')),
      fetchCallerArn: async () => `arn:aws:iam::${ACCOUNT}:user/alice`,
      listEnabledRegions: async () => this.regions,
      isSimulated: async () => !this.hsms.fleet.switches.posesAsAws,
      variablesForHook: async () => ({}),
      renewAwsCredentials: async () => Infinity,
      uninterrupted: (work) => work(),
    }
  }

  /**
   * Adds an HSM that becomes ACTIVE after `provisionMs`. Unlike the simulator, this accepts a
   * second HSM while one is being created, which is the worse case.
   */
  #createHsm({ ClusterId, AvailabilityZone }: Fields): object {
    this.onCreateHsm(String(AvailabilityZone))
    const added = this.hsms.add(String(ClusterId), 'CREATE_IN_PROGRESS')
    added.zone = String(AvailabilityZone)
    this.onHsmChanged(added)
    this.time.after(this.provisionMs, () => {
      if (added.state !== 'CREATE_IN_PROGRESS') return
      added.state = 'ACTIVE'
      this.onHsmChanged(added)
    })
    return { Hsm: { HsmId: added.hsmId } }
  }

  /**
   * Returns a fake SDK client. It has the real prototype, since the SDK's paginators check that.
   */
  #client<Client extends object>(prototype: Client, process: Process, region: string): Client {
    return Object.assign(Object.create(prototype), {
      send: (command: { input: Fields }) => this.#call(process, region, command),
    })
  }

  /** Answers or throws as the SDK does once it has given up retrying. */
  async #call(process: Process, region: string, command: { input: Fields }): Promise<unknown> {
    const { input } = command
    const name = command.constructor.name.replace('Command', '')
    const secret = input['SecretId']?.toString().replace(/^arn:.*:secret:(.*)-.{6}$/, '$1')
    const [label] = [input['VersionStage'] ?? input['VersionStages'] ?? []].flat() as string[]
    const answer = await process.call({ name, region, secret, label }, (call) =>
      this.unreachable.has(region) ? null : this.#answer(call, region, input),
    )
    if (answer === null) throw Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' })
    if (!(answer instanceof AwsError)) return withDates(answer)
    throw Object.assign(new Error(answer.message), {
      name: answer.code,
      $fault: 'client',
      $metadata: { httpStatusCode: answer.httpStatus },
    })
  }

  /** Returns a call's output or its `AwsError`, or null during an outage. */
  #answer(call: Call, region: string, input: Fields): object | null {
    const { kind, until = 0 } = this.#disturbances.get(region) ?? {}
    const isDisturbed = this.time.now() < until
    if (isDisturbed && kind === 'outage') return null
    try {
      if (isDisturbed) throw new AwsError('ThrottlingException', 'Rate exceeded')
      if (call.fault === 'deny')
        throw new AwsError('AccessDeniedException', `not authorized to perform: ${call.name}`)
      call.outcome = 'done'
      return this.send(region, call.name, input)
    } catch (error) {
      if (!(error instanceof AwsError)) throw error
      call.outcome = error.code
      return error
    }
  }
}

/** Turns seconds since 1970 into dates. They are the only numbers in these answers. */
function withDates(value: unknown): unknown {
  if (typeof value === 'number') return new Date(value * 1000)
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(withDates)
  const fields: Fields = { ...value }
  for (const key in fields) fields[key] = withDates(fields[key])
  return fields
}

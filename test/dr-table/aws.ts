import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import type { MiddlewareStack } from '@smithy/types'
import * as z from 'zod'
import { AwsError } from '../../src/simulator/aws/call.js'
import { AwsFaults } from '../../src/simulator/aws/faults.js'
import { type Secret, Secrets } from '../../src/simulator/aws/secrets.js'
import { SECRETS_MANAGER } from '../../src/simulator/aws/secrets-manager.js'
import { SWITCHES, type Switches } from '../../src/simulator/switches.js'
import type { Process } from '../world/process.js'
import type { VirtualTime } from '../world/virtual-time.js'

const ACCOUNT = '111122223333'
const CALL_MS = 50
const switchesSchema = z.object(SWITCHES)

type Fields = Record<string, unknown>

interface Command {
  readonly input: Fields
  readonly middlewareStack: MiddlewareStack<object, object>
}

/** The simulator's Secrets Manager in virtual time, and without HTTP. */
export class Aws {
  readonly secrets: Secrets
  readonly awsFaults = new AwsFaults()
  /** Calls to these Regions fail at once. */
  readonly unreachable = new Set<string>()

  /** @param onWrite is called when a write of lockstep has taken effect, before it's answered */
  constructor(
    time: VirtualTime,
    switches: Partial<Switches>,
    private readonly onWrite: (what: string) => void,
  ) {
    this.secrets = new Secrets(switchesSchema.parse(switches), () => time.ms)
    this.awsFaults.now = () => time.ms
  }

  /** The truth about a secret in one Region. */
  copyIn(region: string, name: string): Secret | undefined {
    const owner = { account: ACCOUNT, region }
    const exists = this.secrets.list(owner).some((secret) => secret.name === name)
    return exists ? this.secrets.get(owner, name) : undefined
  }

  /** Makes a call, and answers or throws as the SDK does. */
  call(region: string, action: string, input: Fields): Fields {
    if (this.unreachable.has(region))
      throw Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' })
    try {
      const call = { account: ACCOUNT, region, accessKeyId: '', input }
      return withDates(SECRETS_MANAGER[action]?.(this, call) as Fields)
    } catch (error) {
      if (!(error instanceof AwsError)) throw error
      throw Object.assign(error, { name: error.code, $fault: 'client' })
    }
  }

  /** A client whose calls end with its process. */
  clientOf(process: Process, region: string): SecretsManagerClient {
    const send = async (command: Command) => {
      const { input, middlewareStack } = command
      const action = command.constructor.name.replace('Command', '')
      const isWrite = !/^(Describe|Get|List)/.test(action)
      // The store's guard is a middleware.
      if (isWrite)
        await middlewareStack.resolve(async () => ({ output: {}, response: {} }), {})({ input })
      await process.wait(CALL_MS)
      const answer = this.call(region, action, input)
      if (isWrite) this.onWrite(`${action} ${region} ${formatInput(input)}`)
      await process.awake()
      return answer
    }
    const config = { credentials: async () => ({}) }
    return Object.assign(Object.create(SecretsManagerClient.prototype), { send, config })
  }
}

const withDates = (answer: Fields): Fields => ({
  ...answer,
  CreatedDate: new Date(1000 * Number(answer['CreatedDate'])),
  Versions: (answer['Versions'] as Fields[] | undefined)?.map(withDates),
})

const formatInput = ({ SecretId, VersionStage, AddReplicaRegions, RemoveReplicaRegions }: Fields) =>
  [SecretId, VersionStage, RemoveReplicaRegions, (AddReplicaRegions as Fields[])?.[0]?.['Region']]
    .filter(Boolean)
    .join(' ')

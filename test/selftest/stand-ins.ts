import { jest } from '@jest/globals'
import pLimit from 'p-limit'
import type { Aws } from '../../src/aws/aws.js'
import { openAws } from '../../src/aws/open-aws.js'
import { withInterruptGuard } from '../../src/core/io/interrupt-guard.js'
import type { UtilityName } from '../../src/core/model/utility.js'
import { HsmTestbed, type TestbedDependencies } from '../../src/selftest/hsm-testbed.js'
import { findClusters } from '../../src/selftest/plan.js'
import { SecretsWaiter, SecretTestbed } from '../../src/selftest/secret-testbed.js'
import type { Switches } from '../../src/simulator/core/switches.js'
import type { Moto } from '../harness/moto.js'
import { ADMIN, ADMIN_PASSWORD, APP, startFleet } from '../hsm/fleet.js'

interface Options {
  readonly utility?: UtilityName
  readonly switches?: Partial<Switches> | undefined
  /** A running moto, which replaces the simulator's Secrets Manager. */
  readonly moto?: Moto | undefined
}

/** What a test gets in place of AWS. */
export type StandIns = Awaited<ReturnType<typeof startStandIns>>

/**
 * Starts a simulator that ends with the test. Its variables replace the host's, so that no real key
 * is used.
 */
export async function startStandIns({ utility = 'cloudhsm-cli', switches, moto }: Options = {}) {
  const behaviour = { promotedListedMs: 0, ...switches }
  // A real cluster may have other users' keys, and every crypto user sees the public ones.
  const cluster = { keys: [{ label: 'signing', owner: APP.name }] }
  const { sim, client, io, a, b } = await startFleet(utility, { behaviour, cluster })
  jest.replaceProperty(process, 'env', {
    ...sim.env,
    PATH: process.env['PATH'],
    HOME: sim.dir,
    AWS_ENDPOINT_URL_SECRETS_MANAGER: (moto ?? sim.ready).endpoint,
  })
  const aws = openAws(io)
  if (moto) sendInTurn(aws)
  async function openHsmTestbed(password = ADMIN_PASSWORD): Promise<HsmTestbed> {
    const dependencies: TestbedDependencies = {
      client,
      io: withInterruptGuard(io),
      isCutOff: async () => true,
      readAdmin: async () => ({ user: ADMIN, password }),
      readClusters: () => findClusters(aws, [a, b]),
      askPerson: ({ fault = '' }) => sim.fault(...fault.split(' ')).then(() => true),
    }
    return new HsmTestbed(dependencies, await dependencies.readClusters(), 'selftest_')
  }
  const secrets = new SecretTestbed(
    aws,
    [{ region: a.region }, { region: b.region }],
    new SecretsWaiter(io, true),
  )
  return { sim, aws, secrets, openHsmTestbed }
}

/**
 * Makes calls to Secrets Manager go out one at a time, because moto's threads share a secret
 * without a lock. On 5.1.22, each of 600 real races had one winner, but in four a put got HTTP 500.
 */
function sendInTurn(aws: Aws): void {
  const inTurn = pLimit(1)
  const open = aws.secretsManager.bind(aws)
  aws.secretsManager = async (place) => {
    const client = await open(place)
    client.middlewareStack.add((next) => (args) => inTurn(() => next(args)), {
      name: 'inTurn',
      override: true,
    })
    return client
  }
}

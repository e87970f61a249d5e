import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ReplicateSecretToRegionsCommand } from '@aws-sdk/client-secrets-manager'
import { secretsClient } from '../helpers/application.js'
import { ADMIN_PASSWORD, fleetOf, OLD_PASSWORD, testFamily } from '../helpers/families.js'
import { type RunningFleet, startSimulator } from '../helpers/simulator.js'
import { atLeast, atMost, LOCKSTEP, medians, print, row, timed } from './measure.js'

const HSM_MS = 100
const AWS_MS = 50

/** It prints what lockstep's own process has used, without the utility. */
const PRINT_USAGE = `data:text/javascript,
import { subscribe } from 'node:diagnostics_channel';
let requests = 0;
subscribe('http.client.request.start', () => { requests += 1 });
process.on('exit', () => console.error(JSON.stringify({ ...process.resourceUsage(), requests })))`

/** It has only letters, because it becomes part of the clusters' IDs. */
const nameOf = (index: number): string =>
  `fam${String.fromCharCode(97 + Math.floor(index / 26), 97 + (index % 26))}`

const familyOf = (name: string) => testFamily(name, { source: 2, destination: 2, third: 2 })

/**
 * Prints how long `check` takes for one family, relative to a rotation, and for all of them,
 * relative to one command for each.
 * @throws if a rotation fails, or if a family isn't ready
 */
export const measureFamilies = async (count: number): Promise<void> => {
  const names = Array.from({ length: count }, (_, index) => nameOf(index))
  const secrets = names.map((name) => `hsm/${name}`)
  const simulator = await startSimulator(
    fleetOf(names.map(familyOf), { latencyMs: HSM_MS, secrets }),
  )
  try {
    const lockstep = await prepare(simulator, names)
    print(`Families of 2+2+2 HSMs, with ${HSM_MS} ms for an HSM and ${AWS_MS} ms for AWS`)
    row('', "    time   lockstep's CPU and memory")
    const rotateAll = ['rotate', 'start', '--all', '--due', '--yes']
    report(`--all --due, ${count} due`, [await lockstep(...rotateAll)])
    report('--all --due, none due', [await lockstep(...rotateAll)])

    const first = nameOf(0)
    const { check, rotation } = await medians(3, {
      rotation: () => lockstep('rotate', 'start', first, '--yes'),
      check: () => lockstep('check', first),
    })
    const apart: Usage[] = []
    for (const name of names) apart.push(await lockstep('check', name))
    const apartSeconds = report(`check, ${count} times`, apart)
    const together = await lockstep('check')
    report(`check, ${count} at once`, [together])

    row('one check / one rotation', atMost(1, check / rotation, 'x'))
    row(
      'speed of all at once',
      atLeast(4, apartSeconds / together.seconds, 'x'),
      atMost(300, together.megabytes, 'MB'),
    )
  } finally {
    await simulator.stop()
  }
}

interface Usage {
  readonly seconds: number
  readonly cpuSeconds: number
  readonly megabytes: number
  readonly requests: number
}

/** Prints what some runs have used together, and returns their seconds. */
const report = (name: string, runs: readonly Usage[]): number => {
  const total = (key: keyof Usage) => runs.reduce((sum, run) => sum + run[key], 0)
  const figures = [
    `${total('seconds').toFixed(1)} s`,
    `${total('cpuSeconds').toFixed(1)} s`,
    `${Math.max(...runs.map(({ megabytes }) => megabytes))} MB`,
  ]
  row(name, ...figures.map((figure) => figure.padStart(8)), `  ${total('requests')} AWS requests`)
  return total('seconds')
}

/** Gives each secret its replicas, and returns a function that runs lockstep for these families. */
const prepare = async (simulator: RunningFleet, names: readonly string[]) => {
  process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??= 'true'
  const client = secretsClient(simulator)
  const AddReplicaRegions = [{ Region: 'eu-west-1' }, { Region: 'ap-south-1' }]
  for (const name of names) {
    const SecretId = `hsm/${name}`
    await client.send(new ReplicateSecretToRegionsCommand({ SecretId, AddReplicaRegions }))
  }
  client.destroy()
  await simulator.fault('aws-delay', '--ms', String(AWS_MS))

  const defaults = {
    user: 'CU:app_crypto',
    admin: 'admin',
    'admin-password': 'env:ADMIN',
    'current-password': 'env:OLD',
    'new-password': 'generate',
    store: 'secretsmanager:hsm/{family}',
    every: '90d',
  }
  const entries = names.map((name) => {
    const { source, destination, third } = familyOf(name)
    return [name, { source, destination: [destination, third] }]
  })
  const file = join(simulator.dir, 'lockstep.yaml')
  await writeFile(
    file,
    JSON.stringify({ version: 1, defaults, families: Object.fromEntries(entries) }),
  )
  const env = {
    ...simulator.env,
    ADMIN: ADMIN_PASSWORD,
    OLD: OLD_PASSWORD,
    LOCKSTEP_FILE: file,
    LOCKSTEP_STATE_DIR: join(simulator.dir, 'bench-state'),
  }

  const lockstep = async (...args: string[]): Promise<Usage> => {
    const words = ['--import', PRINT_USAGE, LOCKSTEP, ...args]
    const { seconds, stderr } = await timed(process.execPath, words, env)
    const used = JSON.parse(stderr.trim().split('\n').at(-1) ?? '')
    return {
      seconds,
      cpuSeconds: (used.userCPUTime + used.systemCPUTime) / 1e6,
      megabytes: Math.round(used.maxRSS / 1024),
      requests: used.requests,
    }
  }
  // This prepares the state folder.
  await lockstep('doctor', nameOf(0))
  return lockstep
}

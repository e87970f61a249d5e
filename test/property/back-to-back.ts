import { mkdir, mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { median } from '../bench/measure.js'
import { weighedLockstep } from '../bench/program.js'
import { lockedAt } from '../helpers/own-service.js'
import { fleetOf, OFFICER_PASSWORD, OLD_PASSWORD, type TestFamily, testFamily } from '../helpers/payments.js'
import { type RunningFleet, startSimulator } from '../helpers/simulator.js'
import { STORE_IDENTITY, STORE_RECIPIENT } from '../helpers/store-key.js'
import { UTILITIES } from './replay.js'

/** What is looked at after each rotation, in the order of the line that is printed. */
const WEIGHED = ['memory of a rotation', 'memory of the simulator'] as const
/** Fewer rotations by a utility tell nothing about growth. */
const TELLING = 12
/** So much more at the end than in the beginning is growth: by less the collector of garbage differs from time to time. */
const GROWTH = 1.3
const PATIENCE_MS = 10_000

type Weights = readonly [number, number]

/**
 * `npm run soak -- --processes`: rotates back to back, by the two utilities in turn, each command and each utility in a process
 * of its own.
 * @param untilMs when to stop, as `Date.now()` counts
 * @param most the largest number of rotations
 * @returns what went wrong, or null
 */
export const rotateBackToBack = async (untilMs: number, most: number): Promise<string | null> => {
  const home = await mkdtemp(join(tmpdir(), 'lockstep-soak-'))
  const families = [
    testFamily('first', { source: 2, destination: 2, hsmType: 'hsm1.medium' }),
    testFamily('second', { source: 2, destination: 2 }),
  ]
  const simulator = await startSimulator(fleetOf(families))
  const taken = UTILITIES.map((): Weights[] => [])
  try {
    await mkdir(join(home, 'temp'))
    const connected = await descriptorsOf(simulator)
    for (let turn = 0; turn < most && Date.now() < untilMs; turn += 1) {
      const at = turn % families.length
      const peakMb = await rotate(simulator, families[at] as TestFamily, home, turn)
      const left = await leftBehind(simulator, home, connected)
      if (left.length > 0) return `after ${turn + 1} rotations there is still ${left.join(', ')}`
      taken[at]?.push([peakMb, await memoryOf(simulator)])
      if (turn % 20 === 19) process.stderr.write(`${turn + 1} rotations, ${taken[at]?.at(-1)?.map(Math.round)} MB\n`)
    }
  } finally {
    await simulator.stop()
    await rm(home, { recursive: true, force: true })
  }
  const grown = taken.flatMap((weights, at) => growthIn(weights).map((what) => `${what}, by ${UTILITIES[at]}`))
  if (grown.length > 0) return grown.join('\n')
  const counts = taken.map((weights, at) => `${weights.length} by ${UTILITIES[at]}`)
  const isTelling = taken.every(({ length }) => length >= TELLING)
  process.stdout.write(
    `rotations back to back: ${counts.join(', ')}; nothing was left behind${isTelling ? ', memory is flat' : '; too few to tell of memory'}\n`,
  )
  return null
}

/** @returns the largest memory of the program, in MB */
const rotate = async (
  simulator: RunningFleet,
  { source, destination }: TestFamily,
  home: string,
  turn: number,
): Promise<number> => {
  const nth = Math.floor(turn / UTILITIES.length)
  const env = {
    ...simulator.env,
    TMPDIR: join(home, 'temp'),
    LOCKSTEP_STATE_DIR: join(home, 'state'),
    STORE_KEY: STORE_IDENTITY,
    OFFICER: OFFICER_PASSWORD,
    OLD: nth === 0 ? OLD_PASSWORD : `TEST-turn-${nth}`,
    NEW: `TEST-turn-${nth + 1}`,
  }
  const args = [
    ...[
      'rotate',
      'start',
      `--source=${source}`,
      `--destination=${destination}`,
      '--region=us-east-1',
      '--region=eu-west-1',
    ],
    ...['--user=CU:app_crypto', '--new-password=env:NEW', '--current-password=env:OLD'],
    ...[
      '--officer=admin',
      '--officer-password=env:OFFICER',
      `--store=file:${join(home, `${turn % 2}.age`)}`,
      ...[`--store-recipient=${STORE_RECIPIENT}`, '--store-identity=env:STORE_KEY'],
      '--yes',
    ],
  ]
  return (await weighedLockstep(args, env)).peakMb
}

/** What is there although the rotation is over: processes, files, locks, connections. */
const leftBehind = async (simulator: RunningFleet, home: string, connected: number): Promise<readonly string[]> => {
  const deadline = Date.now() + PATIENCE_MS
  for (;;) {
    const descriptors = (await descriptorsOf(simulator)) - connected
    const left = [
      ...(await processesAbout([home, simulator.dir])),
      ...(await readdir(join(home, 'temp'))).map((name) => `the folder ${name}`),
      ...(await lockedAt(simulator.ready.endpoint)).map((clusterId) => `a lock of ${clusterId}`),
      ...(descriptors > 0 ? [`${descriptors} open connections of the simulator`] : []),
    ]
    // A process is gone a moment after whoever started it.
    if (left.length === 0 || Date.now() > deadline) return left
    await new Promise((resolve) => setTimeout(resolve, 50))
  }
}

/** Processes whose arguments or environment name one of these folders, but for the simulator itself. */
const processesAbout = async (folders: readonly string[]): Promise<readonly string[]> => {
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid)
  const seen = await Promise.all(
    pids.map(async (pid) => {
      const read = (name: string) => readFile(`/proc/${pid}/${name}`, 'latin1').catch(() => '')
      const words = await read('cmdline')
      const isAbout =
        folders.some((folder) => words.includes(folder)) || (await read('environ')).includes(folders[0] ?? '')
      return isAbout && !words.includes('lockstep-sim.js')
        ? [`process ${pid}, ${words.replaceAll('\0', ' ').slice(0, 100)}`]
        : []
    }),
  )
  return seen.flat()
}

const simulatorPid = async ({ ready }: RunningFleet): Promise<number> =>
  (JSON.parse(await readFile(ready.control, 'utf8')) as { pid: number }).pid

const descriptorsOf = async (simulator: RunningFleet): Promise<number> =>
  (await readdir(`/proc/${await simulatorPid(simulator)}/fd`)).length

/** Resident, in MB. */
const memoryOf = async (simulator: RunningFleet): Promise<number> => {
  const status = await readFile(`/proc/${await simulatorPid(simulator)}/status`, 'utf8')
  return Number(/^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1]) / 1024
}

/** What became larger from the first third, after some to warm up, to the last. */
const growthIn = (weights: readonly Weights[]): readonly string[] => {
  if (weights.length < TELLING) return []
  const third = Math.floor(weights.length / 3)
  return WEIGHED.flatMap((what, of) => {
    const [first, last] = [weights.slice(2, third + 2), weights.slice(-third)].map((part) =>
      Math.round(median(part.map((weight) => weight[of] ?? 0))),
    )
    if (first === undefined || last === undefined || last <= first * GROWTH) return []
    return [`the ${what} grew from ${first} to ${last} MB in ${weights.length} rotations`]
  })
}

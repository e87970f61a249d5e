import type { UtilityName } from '../../src/clusters/choose-utility.js'
import { isCheck } from '../world/command.js'
import { REGIONS } from '../world/fleet.js'
import { CALL_FAULTS, type Fault, HSM_FAULTS, PROCESS_FAULTS } from '../world/process.js'
import { RESPONSE_TIMEOUT_MS } from '../world/session.js'
import type { Setup, World } from '../world/world.js'
import { CHANGES, type ChangeName, COLD_CHANGES, ONLY_BETWEEN_RUNS, OUTAGES } from './changes.js'

/**
 * A change of the world at one HSM. It lasts for some seconds, until the faults are over, or
 * permanently.
 */
export interface Event {
  readonly change: ChangeName
  readonly hsm: string
  readonly user?: string
  readonly lasts?: number | 'permanent'
}

/** A command that begins while another one runs. */
export interface Beside {
  readonly machine: 'A' | 'B'
  readonly command: string
}

/** A fault, an event or another command at the nth call that matches the words in `at`. */
export interface Injection {
  readonly at: string
  readonly nth: number
  readonly what: Fault | Event | Beside
}

/** One command, with the faults before and during it. */
export interface Turn {
  readonly machine: 'A' | 'B'
  /** Without it, the operator follows one piece of advice. */
  readonly command?: string
  /** The hours that pass first. */
  readonly hours?: number
  readonly before?: readonly Event[]
  readonly during?: readonly Injection[]
}

/** The loss of one Region. */
export interface Loss {
  readonly region: string
  /** It's lost before or during the first. After the last, a failover has to complete. */
  readonly turns: readonly Turn[]
  /** What people and jobs do then. */
  readonly meanwhile: readonly Turn[]
}

/** Regions are lost in turn, and come back together. */
export interface Disaster {
  readonly losses: readonly Loss[]
  /** Before their failback, those answer again, and this one is lost instead. */
  readonly instead?: Loss
  /** All Regions answer again. After the last turn, a failback has to complete. */
  readonly afterward: readonly Turn[]
}

/**
 * After the turns of each rotation, the faults are over, and the operator follows the advice to the
 * end.
 */
export interface Story {
  /** For latencies and the operator's choices. */
  readonly seed: number
  readonly setup: Setup
  readonly syncUser?: World['syncUser']
  /** Whether some or all refusals are in unknown words. A partial write may give any reason. */
  readonly nonsense?: 'some' | 'all'
  /** Another program writes the store, too. */
  readonly hostile?: true
  /** In the end, all faults are over, and the operator follows checks until one is green. */
  readonly recovers?: true
  readonly rotations: readonly (readonly Turn[])[]
  /** It follows the rotations. */
  readonly disaster?: Disaster
}

/** Choices that are the same for the same seed (mulberry32). */
export class Random {
  constructor(private state: number) {}

  /** From 0 to `limit - 1`. */
  below(limit: number): number {
    this.state = (this.state + 0x6d2b79f5) | 0
    let mixed = Math.imul(this.state ^ (this.state >>> 15), 1 | this.state)
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed
    return Math.floor((((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32) * limit)
  }

  oneIn(count: number): boolean {
    return this.below(count) === 0
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)] as T
  }

  times<T>(counts: readonly number[], make: () => T): T[] {
    return Array.from({ length: this.pick(counts) }, make)
  }
}

const FLEETS = [
  [1],
  [2],
  [1, 1],
  [1, 1],
  [2, 1],
  [2, 1],
  [1, 2],
  [2, 2],
  [1, 1, 1],
  [1, 1, 2],
  [1, 1, 1, 1],
]

/** Calls, and roughly how many of each a run makes at most. */
const HSM_CALL_COUNTS = {
  open: 6,
  listUsers: 3,
  login: 10,
  logout: 3,
  setPassword: 3,
  replicate: 2,
}
const OTHER_CALL_COUNTS = {
  ...{
    '': 120,
    'store.read': 20,
    'store.put': 6,
    'store.put pending batch': 1,
    'store.promote': 2,
    'store.discard': 2,
    'store.state': 2,
  },
  ...{ 'journal.append': 40, 'failedLogins.update': 12, 'lock.check': 3, inventory: 2, sign: 3 },
  ...{ confirm: 1, 'before-change': 1, 'after-change': 1 },
}

const START_FLAGS = [
  ...[
    '--rollout all-at-once',
    '--bake-time 30s',
    '--wait-for-drain 30s',
    '--create-missing',
    '--no-rollback',
  ],
  ...['source', 'canary', 'rollout', 'finalize'].map((step) => `--pause-before ${step}`),
  ...['--current-password prompt', '--current-password env:wrong'],
]

export const MACHINES = ['A', 'B'] as const
const JOB = 'start --due'
const CHECKS = ['check', 'check', 'check', 'check', 'check --retry', 'check --no-login']

export const randomStory = (utility: UtilityName, seed: number): Story => {
  const random = new Random(seed)
  const clusters = random.pick(FLEETS)
  const alternate = utility === 'cloudhsm-cli' && random.oneIn(4)
  const users = alternate || random.oneIn(4) ? ['app', 'batch'] : ['app']
  const hsms = clusters.flatMap((size, index) =>
    ['1', '2'].slice(0, size).map((nth) => `${'abcd'[index]}${nth}`),
  )
  // If every cluster were lost permanently, no rotation could finish.
  const spared = random.pick(hsms)[0]
  const last = hsms.at(-1) as string
  const cold =
    last[0] !== spared && random.pick(['empty', 'empty', 'running', false, false] as const)

  const event = (changes: readonly ChangeName[]): Event => {
    if (cold && random.oneIn(3))
      return { change: random.pick(Object.keys(COLD_CHANGES) as ChangeName[]), hsm: last }
    const [change, hsm] = [random.pick(changes), random.pick(hsms)]
    const canBePermanent = change in OUTAGES && hsm[0] !== spared
    const lasts = random.pick([
      undefined,
      1 + random.below(90),
      canBePermanent ? ('permanent' as const) : undefined,
    ])
    return { change, hsm, user: random.pick(users), ...(lasts && { lasts }) }
  }
  const anyChange = Object.keys(CHANGES) as ChangeName[]
  const duringRun = anyChange.filter((change) => !ONLY_BETWEEN_RUNS.includes(change))
  const injection = (): Injection => {
    const isHsm = random.oneIn(2)
    const [at, maxCalls] = random.pick(Object.entries(isHsm ? HSM_CALL_COUNTS : OTHER_CALL_COUNTS))
    const faults = [
      ...PROCESS_FAULTS,
      'sleep' as const,
      ...CALL_FAULTS,
      ...(isHsm ? HSM_FAULTS : []),
      ...(['store.promote', 'store.put pending batch'].includes(at) ? (['late'] as const) : []),
    ]
    return {
      at,
      nth: 1 + random.below(maxCalls),
      what: random.oneIn(3) ? event(duringRun) : random.pick(faults),
    }
  }
  const beside = (commands: readonly string[], maxCalls: number): Injection => ({
    at: '',
    nth: 1 + random.below(maxCalls),
    what: { machine: random.pick(MACHINES), command: random.pick(commands) },
  })
  const besides = (command = '') =>
    random.times([0, 0, 0, 1, 2], () =>
      isCheck(command)
        ? beside(['check', JOB, 'repair'], 20)
        : beside(['check', 'check', JOB], 120),
    )
  // A replica that stops earlier stops the rotation, and never serves an outdated password.
  const lateLags = () =>
    random.times([0, 0, 1], (): Injection => {
      const what = { change: 'replica-lags', hsm: last } as const
      return { at: 'store.promote', nth: 1, what }
    })
  const turn = (command: string | undefined): Turn => ({
    machine: random.pick(MACHINES),
    ...(command && { command }),
    ...(command === JOB && { hours: random.pick([0, 1, 22, 24, 24, 24]) }),
    before: random.times([0, 0, 0, 1, 1, 2], () => event(anyChange)),
    during: [...random.times([0, 1, 1, 2, 2, 3], injection), ...besides(command), ...lateLags()],
  })
  const start = () => {
    if (random.oneIn(8)) return 'repair'
    if (random.oneIn(4)) return JOB
    const flags = random.times([0, 0, 1, 2], () => random.pick(START_FLAGS))
    return ['start', ...new Set(flags)].join(' ')
  }
  const unadvised = [
    'resume',
    'rollback',
    'rollback',
    'resume --new-password generate',
    'start',
    JOB,
    JOB,
    'check',
  ]
  const checks = () => random.times([0, 0, 1, 3], () => turn(random.pick(CHECKS)))

  const story: Story = {
    seed,
    setup: {
      utility,
      clusters,
      users,
      ...(random.oneIn(2) && { replicas: true }),
      ...(cold && { cold }),
      ...(alternate && { alternate }),
      stored: random.oneIn(6) ? random.pick([null, null, 'outdated']) : 'old',
      quorum: random.oneIn(6) ? 2 : 0,
      mfa: random.oneIn(8) ? [random.pick(['admin', 'app'])] : [],
    },
    syncUser: random.pick(['overwrites', 'overwrites', 'refuses', 'ignores'] as const),
    rotations: random.times([1, 1, 1, 2, 2, 3], () => [
      ...checks(),
      turn(start()),
      ...random.times([0, 0, 1], () => turn('check')),
      ...random.times([0, 1, 1, 2, 3, 4], () =>
        turn(random.oneIn(2) ? random.pick(unadvised) : undefined),
      ),
    ]),
    ...random.pick([{}, { nonsense: 'some' }, { nonsense: 'all' }] as const),
    ...random.pick([{ hostile: true }, ...Array(7).fill({ recovers: true })]),
  }
  if (story.hostile || clusters.length === 1 || !random.oneIn(5)) return story
  const disaster = randomDisaster(random, clusters.length, turn, start)
  return { ...story, rotations: story.rotations.slice(1, 2), disaster }
}

const randomDisaster = (
  random: Random,
  size: number,
  turn: (command: string | undefined) => Turn,
  start: () => string,
): Disaster => {
  const anyOf = (counts: readonly number[], ...likely: string[]) =>
    random.times(counts, () =>
      turn(
        random.pick([
          ...likely,
          start(),
          random.pick(['check', JOB, 'resume', 'rollback', undefined]),
        ]),
      ),
    )
  const lossOf = (index: number, verb: string): Loss => {
    const region = REGIONS[index] as string
    const failover = `failover --lost ${region}`
    const goal = `${verb} --lost ${region}`
    const what = { change: 'region-lost', hsm: `${'abcd'[index]}1`, lasts: 'permanent' } as const
    const [at, maxCalls] = random.pick([
      ['', 1],
      ['', 150],
      ['setPassword', size],
      ['setPassword', size],
      ['store.promote', 1],
    ] as const)
    const hit = turn(random.pick([start(), 'start', 'start', 'repair']))
    // If the command ends earlier, the operator gives up a Region that answers.
    const during = [
      ...(hit.during ?? []).slice(random.below(3)),
      { at, nth: 1 + random.below(maxCalls), what },
    ]
    return {
      region,
      turns: [{ ...hit, during }, ...anyOf([0, 1, 1, 2, 3], failover, goal, goal, goal)],
      meanwhile: anyOf([0, 1, 2], 'start', random.pick(['check', failover, 'failback'])),
    }
  }
  const first = random.below(size)
  const second = size > 2 && random.oneIn(2) ? [(first + 1 + random.below(size - 1)) % size] : []
  const lost = [first, ...second]
  const left = [0, 1, 2].find((index) => !lost.includes(index)) as number
  return {
    losses: lost.map((index) => lossOf(index, 'failover')),
    afterward: anyOf([0, 1, 2, 3], 'failback', 'failback', 'failback'),
    ...(random.oneIn(3) && { instead: lossOf(left, 'failback') }),
  }
}

const REASONS = ['user-logged-in', 'no-such-user', 'inconsistent', 'quorum', 'busy'] as const

/** Applies the parts of a story that aren't in its turns. */
export const stage = (world: World, { syncUser, nonsense }: Story, random: Random): void => {
  world.syncUser = syncUser ?? 'overwrites'
  world.latency = () => 50 + random.below(200)
  // The next command may begin after a second.
  const duringNextRun = () => 1000 + random.below(2000)
  world.lateness = () => (random.oneIn(2) ? RESPONSE_TIMEOUT_MS - 1 : duringNextRun())
  world.wording = (answer, isPartial) => {
    if (nonsense === 'all' || (nonsense === 'some' && random.oneIn(2)))
      return { kind: 'failed', text: 'nonsense' }
    return isPartial && random.oneIn(2)
      ? { kind: 'refused', reason: random.pick(REASONS), text: 'one HSM' }
      : answer
  }
}

/** How a story has ended. */
export interface StoryResult {
  readonly world: World
  /** Empty if every invariant held. */
  readonly violations: readonly string[]
}

import { LockstepError } from '../../src/common/errors.js'
import { NO_PROGRESS, recordSchema } from '../../src/rotation/record/pending-record.js'
import { formatDocument, parseDocument } from '../../src/store/document.js'
import { FOREIGN, mutationsOf } from '../helpers/mutations.js'
import { PASSWORD_MARK } from '../world/passwords.js'
import { RESPONSE_TIMEOUT_MS } from '../world/session.js'
import { World } from '../world/world.js'
import { Limits } from './limits.js'
import { judgeEndWhileLost } from './lost-regions.js'
import { fixByHand, nextChoice, runnable } from './operator.js'
import { Random, type Story, type StoryResult, stage, type Turn } from './story.js'

// A story in which another program writes the store, between the commands and during them. Then
// lockstep can't know what is true, so only `Limits` judges it. Once that program has stopped, the
// advice must lead to a whole family.

const MAX_COMMANDS = 12

// biome-ignore lint/suspicious/noExplicitAny: a forger doesn't keep to the types
type Json = any

/** Changes the JSON of the first user's secret. It has a pending version with a record. */
type Forgery = (secret: Json, random: Random, world: World) => void

const outsiderOf = ({ outsider }: World) => {
  return {
    clusterId: outsider.id,
    region: outsider.region,
    profile: null,
    account: null,
    hsmIds: ['hsm-e1'],
  }
}

/** Replaces one of the fields, at any depth. */
const mutate = (json: Json, random: Random): Json => {
  const keys = typeof json === 'object' && json !== null ? Object.keys(json) : []
  if (keys.length === 0 || random.oneIn(8)) return random.pick([...mutationsOf('')]).document
  const key = random.pick(keys)
  json[key] = mutate(json[key], random)
  return json
}

const FORGERIES: readonly Forgery[] = [
  ({ pending: { record } }, random) =>
    record.users.push(random.pick([`CU:${FOREIGN}`, 'CO:admin'])),
  ({ pending: { record } }) => {
    const other = `CU:${FOREIGN}`
    Object.assign(record, {
      users: [record.users[0], other],
      alternate: { from: other, to: other },
      repair: true,
    })
  },
  ({ pending: { record } }, _, world) => record.clusters.unshift(outsiderOf(world)),
  ({ pending: { record } }) =>
    Object.assign(record, {
      clusters: record.clusters.slice(0, 1),
      written: [],
      reached: [],
      downtime: [],
      unanswered: [],
      accepted: [],
      skipped: [],
    }),
  ({ pending: { record } }, random) => {
    const flags = ['repair', 'finishing', 'knowsOld', 'createMissing', 'mixed', 'awaitsQuiet']
    record[random.pick(flags)] = random.oneIn(2)
    record.direction = random.pick(['forward', 'back'])
  },
  ({ pending: { record } }) => {
    const cause = {
      code: 'STORE_UNWRITABLE',
      exitCode: 3,
      message: '',
      next: [{ text: 'Repair', command: FOREIGN }],
    }
    record.held = {
      problems: [{ code: 'EXTERNAL', cause }],
      checkpoint: null,
    }
  },
  ({ pending: { record } }, random, { clusters }) => {
    const because = { reason: 'cold', hsmIds: [] }
    record.skipped = [{ clusterId: random.pick(clusters).id, hsmId: null, because }]
  },
  ({ pending: { record } }) => {
    record.quietAt = '2099-01-01T00:00:00.000Z'
  },
  (secret, random) => {
    const version = secret[random.pick(['pending', 'current'])] ?? secret.pending
    version.password = PASSWORD_MARK + random.pick(['chosen', `old\r${FOREIGN}`])
  },
  (secret, random) => void mutate(secret.pending.record, random),
  (secret, random) => void mutate(secret.state, random),
]

const forgeNote: Forgery = (secret, random, world) => {
  const regions = [...world.clusters, world.outsider].map(({ region }) => region)
  const note = {
    counter: random.pick([1, 1e12]),
    primary: random.pick([null, ...regions]),
    lost: [...regions, `${FOREIGN}-east-1`].filter(() => random.oneIn(2)),
    replicas: [],
    at: world.time.now().toISOString(),
    user: FOREIGN,
    host: FOREIGN,
  }
  world.note(`a forged note calls ${note.lost} lost`)
  secret.state = { kept: [], ending: null, ...secret.state, versionId: world.uuid(), note }
}

/** A paused rotation of the family that no one has started. */
const inventedVersion = (world: World): Json => {
  const at = world.time.now().toISOString()
  const rotationId = 'r-20260101-000000-aaaa'
  const clusters = world.clusters.map(({ id, region }) => ({
    ...outsiderOf(world),
    clusterId: id,
    region,
    hsmIds: [],
  }))
  const owner = {
    runId: world.uuid(),
    user: 'lockstep',
    host: 'elsewhere',
    pid: 1,
    since: at,
    responseTimeoutMs: 1000,
  }
  // It's parsed because every forgery of a record that is damaged anyway would end the same way.
  const record = recordSchema.parse({
    ...NO_PROGRESS,
    rotationId,
    family: null,
    startedAt: at,
    utility: world.utility,
    clusters,
    users: world.userKeys,
    alternate: null,
    rollout: 'all-at-once',
    createMissing: true,
    repair: false,
    knowsOld: true,
    owner,
    held: { problems: [], checkpoint: null },
  })
  return { password: `${PASSWORD_MARK}chosen`, rotationId, clusters: [], createdAt: at, record }
}

/** Writes a document as the store would read it. One that no command could open isn't written. */
export const writeDocument = (world: World, json: unknown): boolean => {
  try {
    const { entries } = parseDocument(JSON.stringify(json) ?? '', 'the store')
    for (const [user, secret] of entries) world.store.document.set(user, secret)
    return true
  } catch (error) {
    if (error instanceof LockstepError) return false
    throw error
  }
}

const forge = (world: World, random: Random): void => {
  const json = JSON.parse(formatDocument(world.store.document))
  const user = world.userKeys[0] as string
  const secret = json.users[user] ?? { pending: null, current: null, previous: null }
  json.users[user] = secret
  const isIntact = recordSchema.safeParse(secret.pending?.record).success && !random.oneIn(4)
  secret.pending = JSON.parse(
    JSON.stringify({
      ...(isIntact ? secret.pending : inventedVersion(world)),
      versionId: world.uuid(),
    }),
  )
  const index = random.below(FORGERIES.length)
  FORGERIES[index]?.(secret, random, world)
  if (random.oneIn(6)) forgeNote(secret, random, world)
  world.note(`forgery ${index}: ${JSON.stringify(secret.pending.record)}`)
  writeDocument(world, json)
}

export const runHostileStory = async (story: Story): Promise<StoryResult> => {
  const world = new World(story.setup)
  const random = new Random(~story.seed)
  const limits = new Limits(world)
  stage(world, story, random)
  try {
    for (const turn of story.rotations.flat()) {
      prepareTurn(world, random, turn)
      await run(world, limits, turn.machine, turn.command ?? 'start --due')
      world.clearFaults()
    }
    // A forged record has lost what the real one knew about late commands.
    await world.time.pass(RESPONSE_TIMEOUT_MS)
    world.note('the forgeries are over')
    if (world.lost.length > 0) {
      const violation = judgeEndWhileLost((await run(world, limits, 'B', 'check')).process)
      if (violation !== null) limits.report(violation)
      await followAdvice(world, limits, 'failback')
    }
    await followAdvice(world, limits, 'start')
    if (limits.violations.length === 0) checkWhole(world, limits)
  } catch (error) {
    limits.report(`an error is thrown: ${error instanceof Error ? error.stack : error}`)
  }
  return { world, violations: limits.violations }
}

/** May forge the store before the command and during it, and sets the turn's faults. */
const prepareTurn = (world: World, random: Random, { during = [] }: Turn): void => {
  if (random.oneIn(2)) forge(world, random)
  if (random.oneIn(3)) world.at('', () => forge(world, random), { nth: 1 + random.below(100) })
  for (const { at, nth, what } of during)
    if (typeof what === 'string' && at !== 'store.read') world.at(at, what, { nth })
}

const run = async (world: World, limits: Limits, machine: 'A' | 'B', command: string) => {
  await world.time.pass(1000)
  const startedAt = world.time.ms
  const process = await world[machine].run(command)
  while (process.state === 'asleep') await process.wake().stopped()
  const advice = process.state === 'ended' ? limits.adviceOf(process, startedAt) : null
  world.note(`${machine}${process.pid}: ${process.state} ${advice?.code ?? ''}`)
  await limits.adviceOfStatus(world[machine])
  return { process, advice: advice && runnable(advice) }
}

/** Runs what lockstep advises, until this command completes. */
const followAdvice = async (world: World, limits: Limits, goal: string): Promise<void> => {
  const tried = new Map<string, number>()
  let command = goal
  for (let commands = 0; limits.violations.length === 0; commands += 1) {
    const { process, advice } = await run(world, limits, 'A', command)
    if (advice === null && command.startsWith(goal) && process.outcome === 'completed') return
    if (commands === MAX_COMMANDS) limits.report(`the operator is stuck at ${advice?.code}`)
    if (advice === null) {
      command = goal
      continue
    }
    fixByHand(world, advice)
    const choices = advice.commands.filter(
      (next) => !next.includes('--skip') && !next.startsWith('status'),
    )
    command = nextChoice(tried, advice.code, choices) ?? goal
  }
}

const checkWhole = (world: World, limits: Limits): void => {
  const differing = world.inUse.find((user) =>
    Object.values(world.passwords(user)).some((has) => has !== world.stored(user).current),
  )
  if (differing !== undefined)
    limits.report(`after the way out, an HSM has another password of ${differing}`)
}

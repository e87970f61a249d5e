import { isDeepStrictEqual } from 'node:util'
import { LockstepError } from '../common/errors.js'
import type { UserKey } from '../common/hsm-user.js'
import type { RegionName } from '../common/ids.js'
import { plainName } from '../common/text.js'
import type { RotationPorts } from '../rotation/engine/ports.js'
import type { Note } from '../store/note.js'
import { copiesAmong, counterOf, highestNote, type Sighting } from '../store/sightings.js'
import type { SecretCopies, SecretState, Store } from '../store/store.js'
import { rivalsOf } from './choose-primary.js'

// Each step is decided by looking, so a run can be killed anywhere, and repeated on any host.
// `link-copies.ts` has the rest: the other copies become replicas.

/** What a note is made with. */
type NotePorts = Pick<RotationPorts, 'clock' | 'process' | 'uuid'>

type Facts = Pick<Note, 'primary' | 'lost' | 'replicas'>

/** AWS may need a moment to show a change. */
const READ_BACK_MS = [200, 800, 2_000, 4_000, 8_000]

const MAX_ATTEMPTS = 3

/** Promotes the copy in a Region if it's a replica, and gives it the highest note. */
export const makePrimary = async (
  secret: SecretCopies,
  primary: RegionName,
  lost: readonly RegionName[],
  ports: NotePorts,
): Promise<void> => {
  const sightings = await makeWritable(secret, primary, ports)
  const facts = { primary, lost, replicas: replicasOf(secret, sightings) }
  const note = highestNote(sightings)
  if (says(note, facts) && rivalsOf(sightings, primary).length === 0) return
  await noteIn(secret, primary, nextNote(note, facts, ports), ports)
}

/** Makes another copy the primary, with the versions of the present one. It only adds versions. */
export const movePrimary = async (
  secret: SecretCopies,
  { from, to }: { readonly from: RegionName; readonly to: RegionName },
  lost: readonly RegionName[],
  ports: NotePorts,
): Promise<void> => {
  if (from === to) return makePrimary(secret, to, lost, ports)
  await makeWritable(secret, from, ports)
  const sightings = await makeWritable(secret, to, ports)
  await secret.copyVersions(from, to)

  const facts = { primary: to, lost, replicas: replicasOf(secret, sightings) }
  const note = nextNote(highestNote(sightings), facts, ports)
  // The old primary gets it first. Otherwise a host that can't reach the new one would still write
  // there, under a lower note.
  const state = await noteIn(secret, from, note, ports)
  // A rotation may have begun there until now.
  await secret.copyVersions(from, to)
  await noteIn(secret, to, nextNote(note, facts, ports), ports, state)
}

/** Says which Regions are lost in a store that has no Regions of its own. */
export const noteLost = async (
  store: Store,
  user: UserKey,
  lost: readonly RegionName[],
  ports: NotePorts,
): Promise<void> => {
  const facts = { primary: null, lost, replicas: [] }
  for (let attempts = 1; attempts <= MAX_ATTEMPTS; attempts++) {
    const state = await store.readState(user)
    if (says(state?.note, facts)) return
    const noted = withNote(state, nextNote(state?.note, facts, ports), ports)
    if (await store.putState(user, noted, state?.versionId ?? null)) return
  }
  throw new LockstepError({ code: 'STORE_CHANGED', store: store.description })
}

/** Promotes the copy in a Region if it's a replica, and returns the copies once AWS shows that. */
const makeWritable = async (secret: SecretCopies, region: RegionName, ports: NotePorts) => {
  const isPromoted = (sightings: readonly Sighting[]) => copyIn(sightings, region)?.follows === null
  const before = await secret.look()
  if (isPromoted(before)) return before
  // If an answer is lost, the SDK repeats the call, and AWS refuses the repetition.
  await secret.promoteReplica(region).catch(async (error: unknown) => {
    if (!isPromoted(await secret.look())) throw error
  })
  return lookUntil(secret, isPromoted, ports)
}

/**
 * @param instead replaces the rest of that copy's state
 * @returns the state that it has written
 */
const noteIn = async (
  secret: SecretCopies,
  region: RegionName,
  note: Note,
  ports: NotePorts,
  instead?: SecretState,
): Promise<SecretState> => {
  for (let attempts = 1; attempts <= MAX_ATTEMPTS; attempts++) {
    const state = await secret.readState(region)
    // Another host has got further.
    if (state?.note !== undefined && state.note.counter >= note.counter) break
    const noted = withNote(instead ?? state, note, ports)
    if (!(await secret.putState(region, noted, state?.versionId ?? null))) continue
    await lookUntil(secret, (seen) => counterOf(copyIn(seen, region)) >= note.counter, ports)
    return noted
  }
  throw changed(secret)
}

const lookUntil = async (
  secret: SecretCopies,
  isDone: (sightings: readonly Sighting[]) => boolean,
  { clock }: NotePorts,
): Promise<readonly Sighting[]> => {
  for (const pauseMs of [0, ...READ_BACK_MS]) {
    await clock.wait(pauseMs)
    const sightings = await secret.look()
    if (isDone(sightings)) return sightings
  }
  throw changed(secret)
}

const changed = ({ name }: SecretCopies) =>
  new LockstepError({ code: 'PRIMARY_NOT_CONFIRMED', name })

const copyIn = (sightings: readonly Sighting[], region: RegionName) =>
  copiesAmong(sightings).find((copy) => copy.region === region)

/** The Regions that should have a replica while home is the primary, and their keys. */
const replicasOf = ({ home }: SecretCopies, sightings: readonly Sighting[]): Note['replicas'] =>
  sightings.flatMap((seen) => {
    if (seen.region === home || seen.kind === 'unrelated') return []
    if (seen.kind === 'copy') return { region: seen.region, kmsKeyId: seen.kmsKeyId }
    // After failovers on both sides, the highest note may be of a side that never saw this Region.
    const notes = [highestNote(sightings), ...copiesAmong(sightings).map(({ note }) => note)]
    const noted = notes.flatMap((note) => note?.replicas ?? [])
    return noted.find(({ region }) => region === seen.region) ?? []
  })

const says = (note: Note | null | undefined, facts: Facts): boolean =>
  Boolean(note) && isDeepStrictEqual(note, { ...note, ...facts })

const nextNote = (
  last: Note | null | undefined,
  facts: Facts,
  { clock, process }: NotePorts,
): Note => ({
  counter: (last?.counter ?? 0) + 1,
  ...facts,
  at: clock.now().toISOString(),
  user: plainName(process.user),
  host: plainName(process.host),
})

const withNote = (state: SecretState | null, note: Note, { uuid }: NotePorts): SecretState => ({
  ...(state ?? { kept: [], ending: null }),
  versionId: uuid(),
  note,
})

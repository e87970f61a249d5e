import { appendFile, copyFile, link, mkdir, mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { startSimulator } from '../helpers/simulator.js'
import { CLUSTERS, fleetOf, LARGEST, userNames } from './fleet.js'
import type { Measure } from './measure.js'
import { type Ran, weighed, weighedLockstep } from './program.js'

const WHOLE_ROTATION = fileURLToPath(new URL('./whole-rotation.js', import.meta.url))
const HSMS = LARGEST.reduce((sum, count) => sum + count, 0)

/**
 * Planning, listing, rotating and telling of 112 HSMs, with a quarter, half and all of so many users.
 * @param most an officer among them: an HSM has room for 1,024
 */
export const scale = async (most: number): Promise<Measure[]> => {
  const sizes = [most / 4, most / 2, most]
  const home = await mkdtemp(join(tmpdir(), 'lockstep-bench-'))
  const folder = (name: string, users: number) => join(home, `${name}-${users}`)
  try {
    const asked = await eachOf(sizes, askHsms)
    const forward = await eachOf(sizes, (users) => rotate(folder('forward', users), users))
    const told = await eachOf(sizes, (users) => tellOf(folder('forward', users)))
    const back = await eachOf([most / 16, most / 4], (users) => rotate(folder('back', users), users, 'back'))
    const cells = `${HSMS} HSMs x ${sizes.join(', ')} users`
    const time = (name: string, runs: readonly Ran[], bar: number): Measure => {
      const each = runs.map(({ ms }) => ms / 1000)
      return { name, value: each.at(-1) ?? null, unit: 's', bar, kind: 'most', how: `${cells}: ${inTurn(each, 2)} s` }
    }
    const memory = (name: string, runs: readonly Ran[], bar: number, more = ''): Measure => {
      const each = runs.map(({ peakMb }) => peakMb)
      const how = `peak, resident${more}: ${inTurn(each)} MB`
      return { name: `${name}, memory`, value: each.at(-1) ?? null, unit: 'MB', bar, kind: 'most', how }
    }
    /** Of the processor time, which a busy machine disturbs least. */
    const growth = (name: string, runs: readonly Ran[]): Measure => {
      const each = runs.map(({ stdout }) => Number(stdout) / 1000)
      const how = `processor time, that of the HSMs in memory with it: ${inTurn(each, 1)} s`
      const value = (each.at(-1) ?? 0) / (each[0] ?? 1)
      return { name: `${name}, four times the users`, value, unit: 'x', bar: 4.8, kind: 'most', how }
    }
    const of = (runs: readonly Readonly<Record<string, Ran>>[], name: string) => runs.flatMap((run) => run[name] ?? [])
    return [
      time('rotate plan', of(asked, 'plan'), 5),
      time('users list', of(asked, 'list'), 4),
      memory('users list', of(asked, 'list'), 150),
      time('users drift', of(asked, 'drift'), 4),
      memory('users drift', of(asked, 'drift'), 150),
      growth('a rotation', forward),
      memory('a rotation', forward, 400, `, with ${HEAP_MB} MB for the heap and the HSMs in it`),
      growth('a rollback', back),
      time('replay of a journal', of(told, 'replay'), 3),
      time('rotate status', of(told, 'status'), 3),
      time('rotate list of ten', of(told, 'list'), 0.5),
      time('report', of(told, 'report'), 4),
      memory('report', of(told, 'report'), 300),
    ]
  } finally {
    await rm(home, { recursive: true, force: true })
  }
}

const inTurn = (values: readonly number[], digits = 0): string =>
  values.map((value) => value.toFixed(digits)).join(', ')

/** One size after the other: together they would take the machine from each other. */
const eachOf = async <T>(sizes: readonly number[], take: (users: number) => Promise<T>): Promise<readonly T[]> => {
  const taken: T[] = []
  for (const size of sizes) taken.push(await take(size))
  return taken
}

/** Node lets garbage lie as long as there is room: with this much it shows what is needed. */
const HEAP_MB = 256

const rotate = (folder: string, users: number, ...turn: readonly string[]): Promise<Ran> =>
  weighed(WHOLE_ROTATION, [folder, String(users - 1), ...turn], { NODE_OPTIONS: `--max-old-space-size=${HEAP_MB}` })

/** Commands that only read HSMs. */
const askHsms = async (most: number): Promise<Readonly<Record<'plan' | 'list' | 'drift', Ran>>> => {
  const shape = { clusters: LARGEST, users: most - 1 }
  const simulator = await startSimulator({ ...fleetOf(shape, 'cmu'), latencyMs: 0 })
  try {
    const env = { ...simulator.env, LOCKSTEP_STATE_DIR: simulator.dir }
    const clusters = CLUSTERS.flatMap(({ region, clusterId }, nth) => [
      nth === 0 ? '--source' : '--destination',
      `${region}/${clusterId}`,
    ])
    const users = userNames(shape).map((name) => `--user=CU:${name}`)
    return {
      plan: await weighedLockstep(['rotate', 'plan', '--json', ...clusters, ...users], env),
      list: await weighedLockstep(['users', 'list', '--json', ...clusters], env),
      drift: await weighedLockstep(['users', 'drift', '--json', ...clusters], env),
    }
  } finally {
    await simulator.stop()
  }
}

/** Commands that read the journal of a finished rotation, the same ten times, and one that is cut off and has to be read whole. */
const tellOf = async (finished: string): Promise<Readonly<Record<'replay' | 'status' | 'list' | 'report', Ran>>> => {
  const [name = ''] = await readdir(join(finished, 'rotations'))
  const journal = join(finished, 'rotations', name)
  const [ten, torn] = [join(finished, 'ten'), join(finished, 'torn')]
  for (const folder of [ten, torn]) await mkdir(join(folder, 'rotations'), { recursive: true })
  for (let at = 0; at < 10; at++) await link(journal, join(ten, 'rotations', `r-2026030${at}-031500-test.jsonl`))
  await copyFile(journal, join(torn, 'rotations', name))
  await appendFile(join(torn, 'rotations', name), '{')
  const list = ['rotate', 'list', '--json']
  return {
    replay: await weighedLockstep(list, { LOCKSTEP_STATE_DIR: torn }),
    status: await weighedLockstep(['rotate', 'status', '--json'], { LOCKSTEP_STATE_DIR: finished }),
    list: await weighedLockstep(list, { LOCKSTEP_STATE_DIR: ten }),
    report: await weighedLockstep(['report', '--out', join(finished, 'report.html')], { LOCKSTEP_STATE_DIR: finished }),
  }
}

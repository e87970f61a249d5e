import { setImmediate } from 'node:timers/promises'
import { LockstepError } from '../../src/common/errors.js'
import { type Change, Drill, type Killer, type Variant } from './drill.js'
import type { Scene } from './scenes.js'

/** A moment at which a command is killed. */
export interface Point {
  /** For example `after 3`. Changes are counted from 1. */
  readonly name: string
  readonly what: string
  readonly killer: Killer
}

/** AWS may finish something by itself in this time. */
const PAUSE_MS = 1_000

/** Plays a scene, and returns what was violated and what happened. */
export const play = async (scene: Scene, variant: Variant, killer: Killer) => {
  // The timeouts of killed commands hold their worlds in memory until they fire.
  await setImmediate()
  const drill = new Drill(variant, scene.isLarge ?? false)
  await drill.begin()
  await scene.play(drill, killer).catch((error: unknown) => {
    if (!(error instanceof LockstepError)) throw error
    drill.world.note(JSON.stringify(error.problem))
    drill.judge.require(false, `a command was refused with ${error.problem.code}`)
  })
  return { violations: [...drill.judge.violations], trace: () => drill.world.trace() }
}

/**
 * Lists the kills that leave different worlds. A read changes nothing, so all kills between two
 * changes differ only in the time that AWS has had. After a pause, the last of them is a point too.
 */
export const findPoints = async (scene: Scene, variant: Variant): Promise<readonly Point[]> => {
  let all: readonly Change[] = []
  await play(scene, variant, (changes) => {
    all = changes
    return null
  })
  const points: Point[] = [{ name: 'never', what: '', killer: () => null }]
  for (const [index, { what, at }] of all.entries()) {
    // While AWS refuses an overwrite, the same two calls are repeated up to 20 times.
    const repeats = all.slice(0, index).filter((earlier) => earlier.what === what).length
    if (what.includes('Replica') && repeats >= 2) continue
    const pauseMs = at - (all[index - 1]?.at ?? at)
    if (pauseMs >= PAUSE_MS)
      points.push({ name: `before ${index + 1}`, what, killer: killAfter(index, pauseMs - 1) })
    points.push({ name: `after ${index + 1}`, what, killer: killAfter(index + 1, 0) })
  }
  return points
}

/** Kills a command this long after that many changes. */
export const killAfter =
  (count: number, ms: number): Killer =>
  (changes) =>
    changes.length === count ? ms : null

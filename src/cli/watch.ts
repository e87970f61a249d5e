import { hostname } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ProgressView } from '../adapters/terminal/progress.js'
import type { Clock } from '../domain/clock.js'
import type { FoundLock, LockFinder } from '../domain/cluster-lock.js'
import { EXIT } from '../domain/errors.js'
import type { RotationId } from '../domain/ids.js'
import { Picture } from '../domain/rotation/picture/picture.js'
import type { RunEvent } from '../domain/rotation/picture/run-event.js'
import type { ProgressEvent } from '../domain/rotation/progress.js'
import type { Settings } from '../domain/settings.js'
import type { RotationHolder } from '../use-cases/rotation/rotation-holder.js'
import { awaitPrepared, watchRotation } from '../use-cases/rotation/watch-rotation.js'
import type { Wiring } from '../wiring.js'
import { leaveOnInterrupt } from './interrupts.js'
import { renderPrepared } from './views/rotation.js'
import { soughtBy, whichRotation } from './which-rotation.js'

const CLOCK: Clock = { now: () => new Date(), wait: (ms) => sleep(ms) }

interface Watcher {
  readonly wiring: Wiring
  /** Writes a line to stderr. */
  readonly note: (text: string) => void
  /** Whether progress may be drawn on a terminal. */
  readonly mayDraw: boolean
}

/**
 * Shows a rotation while another process works on it, and returns when that ends. Ctrl-C ends the program, not the rotation.
 * @param named null for the newest one
 * @param family its settings; null for any
 * @returns which rotation it was
 * @throws {OperatorError} `NOT_BEGUN`, `NO_ROTATION` (exit 3)
 */
export const watch = async (
  named: RotationId | null,
  family: Settings | null,
  watcher: Watcher,
): Promise<RotationId> => {
  const { wiring, note } = watcher
  const rotationId = named ?? (await newest(family, watcher))
  const picture = new Picture()
  const view = await viewOf(picture, watcher)
  const stop = leaveOnInterrupt(() => {
    view.letGo()
    note('stopped watching; the rotation continues')
    process.exit(EXIT.interrupted)
  })
  /** The last stage that began before this command did. */
  let begun: readonly [ProgressEvent, readonly RunEvent[]] | null = null
  let isLive = false
  const show = (event: ProgressEvent, at: number) => {
    const events = picture.take(event, at)
    if (isLive) view.show(event, events)
    else if (event.kind === 'stage-started') begun = [event, events]
  }
  try {
    await watchRotation(rotationId, {
      shelf: await wiring.journals(),
      locks: await wiring.lockFinder(),
      clock: CLOCK,
      host: hostname(),
      tell: show,
      caughtUp: (holder) => {
        note(`${rotationId}: ${describe(holder)}`)
        isLive = true
        if (begun !== null) view.show(...begun)
      },
      silent: (holder) => {
        show({ kind: 'notice', text: `nothing was written for a while: ${describe(holder)}` }, Date.now())
      },
    })
  } finally {
    await view.end()
    stop.release()
  }
  return rotationId
}

/** The newest rotation, or the one that is being prepared. */
const newest = async (family: Settings | null, { wiring, note }: Watcher): Promise<RotationId> => {
  const sought = family === null ? undefined : soughtBy(family)
  const finder = await wiring.lockFinder()
  const isMeant = ({ clusterId }: FoundLock) => sought === undefined || sought.clusterIds.includes(clusterId)
  const locks: LockFinder = { find: async (rotationId) => (await finder.find(rotationId)).filter(isMeant) }
  const begun = await awaitPrepared({ locks, clock: CLOCK }, (holders) => note(renderPrepared(holders)))
  return begun ?? whichRotation(undefined, family, wiring)
}

/** A live table on a terminal, else lines; both on stderr. */
const viewOf = async (picture: Picture, { note, mayDraw }: Watcher): Promise<ProgressView> => {
  if (!mayDraw || process.stdout.isTTY !== true || process.stderr.isTTY !== true) {
    const { plainView } = await import('../adapters/terminal/progress.js')
    return plainView(note, picture)
  }
  const [{ listView }, { liveMatrix }] = await Promise.all([
    import('../adapters/terminal/stage-list.js'),
    import('./views/live-matrix.js'),
  ])
  return listView(process.stderr, picture, liveMatrix())
}

const describe = ({ user, host, pid, since, runs }: RotationHolder): string => {
  const who = `${user}@${host}, process ${pid}`
  return runs
    ? `${who}, works on it since ${since}`
    : `${who}, took it up at ${since}; whether that process still runs is not seen from here`
}

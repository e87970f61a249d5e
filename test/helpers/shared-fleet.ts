import { afterAll, beforeAll } from '@jest/globals'
import { fleetOf, type TestFamily } from './families.js'
import { type RunningFleet, simulate } from './simulator.js'
import { type Workplace, workplace } from './workplace.js'

/** One simulator for all tests of a file. Each test uses its own family. */
export interface SharedFleet<Name extends string> {
  /** A new workplace for a family. It's removed after the file's last test. */
  at(name: Name): Promise<Workplace>
  fault: RunningFleet['fault']
  /** Available only inside tests and hooks. */
  readonly running: RunningFleet
}

/** @param settings top-level keys of the fleet file, for example `behaviour` */
export const sharedFleet = <Name extends string>(
  families: Readonly<Record<Name, TestFamily>>,
  settings: object = {},
): SharedFleet<Name> => {
  let fleet: RunningFleet | null = null
  const places: Workplace[] = []
  const running = (): RunningFleet => {
    if (fleet === null) throw new Error('the simulator has not been started yet')
    return fleet
  }
  beforeAll(async () => {
    fleet = await simulate(fleetOf(Object.values<TestFamily>(families), settings))
  })
  afterAll(async () => {
    await fleet?.stop()
    const removed = await Promise.allSettled(places.map((place) => place.remove()))
    for (const result of removed) if (result.status === 'rejected') throw result.reason
  })
  return {
    at: async (name) => {
      const place = await workplace(running(), families[name])
      places.push(place)
      return place
    },
    fault: (...words) => running().fault(...words),
    get running() {
      return running()
    },
  }
}

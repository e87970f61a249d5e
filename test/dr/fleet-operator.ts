import { checkFamilies } from '../../src/check/check-family.js'
import type { Block } from '../../src/cli/render/blocks.js'
import { renderCheck } from '../../src/cli/views/check.js'
import { renderResults } from '../../src/cli/views/command-result.js'
import { failbackView, failoverView } from '../../src/cli/views/failover.js'
import { renderStatus } from '../../src/cli/views/status.js'
import type { RegionName } from '../../src/core/ids.js'
import { Secret } from '../../src/core/text/secret.js'
import { failBack } from '../../src/dr/failback/failback.js'
import { failOver } from '../../src/dr/failover/failover.js'
import { readStatusReport } from '../../src/status/status-report.js'
import { textOf } from '../assertions/screens.js'
import { skipping } from '../harness/skip.js'
import { AP, EU, US } from '../world/layout.js'
import { manyFamilies } from '../world/many-families.js'

/** The kinds of cluster of which a fleet is made. Every family has a source. */
const CLUSTERS = {
  source: { region: US, hsms: 1 },
  warm: { region: EU, hsms: 1 },
  cold: { region: AP, hsms: 0 },
  'cold in EU': { region: EU, hsms: 0 },
}

/** The standbys of each family, by its name. */
export type Standbys = Record<string, Exclude<keyof typeof CLUSTERS, 'source'>[]>

/** More screens than an outage should take, so that advice that goes in circles ends a test. */
const MAX_SCREENS = 4

/**
 * Creates and rotates families whose sources are in `US`, and returns what a test needs to act as
 * their operator.
 * @param clusters whether the families that have a kind of cluster share one
 */
export async function operateFleet(standbys: Standbys, clusters: 'shared' | 'own' = 'shared') {
  const names = Object.keys(standbys)
  const all: (typeof CLUSTERS.source)[] = []
  function indexesOf(name: string): number[] {
    return (['source', ...(standbys[name] ?? [])] as const).map((kind) => {
      if (clusters === 'own' || !all.includes(CLUSTERS[kind])) all.push(CLUSTERS[kind])
      return all.lastIndexOf(CLUSTERS[kind])
    })
  }
  const indexes = Object.fromEntries(names.map((name) => [name, indexesOf(name)]))
  const keys = names.map((owner) => ({ label: owner, owner }))
  const { world, run, open } = manyFamilies(indexes, { clusters: all, keys })
  // All clusters of a world are clones, and a check would report those of the other families.
  world.settings = { ...world.settings, searchRegions: [] }
  await run()

  /** Runs a command line of `status`, `check` or `dr`, says yes to all, and returns its screen. */
  async function enter(line: string): Promise<string> {
    const words = line.split(' ')
    const valuesOf = (flag: string) =>
      words.filter((_, at) => words[at - 1] === flag) as RegionName[]
    const named = names.filter((name) => words.includes(name))
    const [lost, start] = [valuesOf('--lost'), valuesOf('--start')]
    const request = { all: words.includes('--all'), confirm: world.confirm }
    const options = { isWholeFile: named.length === 0 }
    const screen = await world.run(async (family): Promise<Block[]> => {
      const families = await open(
        family,
        options.isWholeFile ? names : named,
        skipping(...lost),
        options,
      )
      if (words[0] === 'status') return renderStatus((await readStatusReport(families)).families)
      if (words[0] === 'check')
        return renderCheck({ checkedAt: '', families: await checkFamilies(families) })
      if (words[1] === 'failover')
        return renderResults(await failOver(families, { ...request, lost, start }), failoverView())
      const keyOptions = { keys: !words.includes('--no-keys'), confirmKeys: async () => true }
      return renderResults(await failBack(families, { ...request, ...keyOptions }), failbackView())
    })
    return textOf(screen)
  }

  /**
   * Enters a line, and then each command of this name that its screen advises. Like a person, it then
   * reads only the last screen, and goes on from there.
   */
  async function follow(line: string, command: 'dr failover' | 'dr failback'): Promise<void> {
    let screen = await enter(line)
    for (let count = 0; count < MAX_SCREENS; count++) {
      const lines = advisedIn(screen).filter((advised) => advised.startsWith(command))
      if (lines.length === 0) return
      for (const advised of lines) screen = await enter(advised)
    }
    throw new Error(`The advice doesn't end:\n${screen}`)
  }

  function membersOf(name: string) {
    return world.settings.members.filter((_, index) => indexes[name]?.includes(index))
  }

  /** Returns the standby Regions whose HSMs accept the password that a family has there. */
  function workingStandbys(name: string): RegionName[] {
    return membersOf(name)
      .filter(({ region, clusterId }) => {
        if (region === US || world.hsms.in(clusterId).length === 0) return false
        const state = world.state(region, name)
        const published = state?.generations.find(({ id }) => id === state.lastPublished)
        const password = published?.passwords[`CU:${name}`]
        return password !== undefined && world.hsms.accept(name, new Secret(password), clusterId)
      })
      .map(({ region }) => region)
  }

  /** Tells whether any state of a family has an outage that hasn't ended. */
  function isFailedOver(name: string): boolean {
    return membersOf(name).some(
      ({ region }) => world.state(region, name)?.outages.at(-1)?.ended === null,
    )
  }

  return { world, names, open, enter, follow, workingStandbys, isFailedOver }
}

/** Returns the `dr` commands under "Next:" and "And:" of a screen, without `lockstep`. */
export function advisedIn(screen: string): string[] {
  const steps = screen.match(/^(Next|And):.*(\n .*)*/gm) ?? []
  return steps.flatMap((step) => step.match(/(?<=^ +lockstep )dr .*/gm) ?? [])
}

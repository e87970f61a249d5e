import { parseArgs } from 'node:util'
import { SPREADS, type Spread } from '../../src/domain/rotation/plan.js'
import type { UtilityName } from '../../src/domain/utility/utility.js'
import { CLUSTERS, type Shape } from './fleet.js'

export const HELP = `npm run bench -- [--quick] [--json] [--only NAME]
Prints how fast the program is, as ratios taken in one run, beside the bars it should meet. A missed bar is shown, it
does not fail the run.
  --quick       few runs on a small fleet; the ratios are coarse
  --json        one JSON document on stdout
  --table       rotations as a Markdown table
  --only NAME   start-up, discovery, rotation or scale
  --fleet SHAPE for rotation: HSMs of each cluster and users, e.g. 2+2+2x5; may be given several times
  --utility U   for rotation: cmu or cloudhsm-cli alone
  --spread S    for rotation: one-region-at-a-time or all-at-once alone
  --rounds N    for rotation: how often each is run
  --start S     for rotation: how many seconds the utility takes to start, beside what the simulator's takes
`

/** What is wrong with the command line, in one line. */
export class WrongUsage extends Error {
  override readonly name = 'WrongUsage'
}

const PARTS = ['start-up', 'discovery', 'rotation', 'scale'] as const
export type Part = (typeof PARTS)[number]

/** What is measured, and how it is shown. */
export interface BenchOptions {
  readonly help: boolean
  readonly quick: boolean
  readonly json: boolean
  readonly table: boolean
  readonly parts: readonly Part[]
  /** Null where nobody said it. */
  readonly shapes: readonly Shape[] | null
  readonly utilities: readonly UtilityName[]
  readonly spreads: readonly Spread[]
  /** Null where nobody said it. */
  readonly rounds: number | null
  /** In seconds. */
  readonly startS: number
}

/** @throws {WrongUsage} */
export const readOptions = (argv: readonly string[]): BenchOptions => {
  const { only, fleet, utility, spread, rounds, start, ...shown } = parsed(argv)
  return {
    ...shown,
    parts: chosen('--only', only, PARTS),
    shapes: fleet?.map(shapeOf) ?? null,
    utilities: chosen('--utility', utility, ['cmu', 'cloudhsm-cli'] as const),
    spreads: chosen('--spread', spread, SPREADS),
    rounds: rounds === undefined ? null : count('--rounds', rounds),
    startS: start === undefined ? 0 : count('--start', start),
  }
}

const parsed = (argv: readonly string[]) => {
  try {
    return parseArgs({
      args: [...argv],
      options: {
        quick: { type: 'boolean', default: false },
        json: { type: 'boolean', default: false },
        table: { type: 'boolean', default: false },
        help: { type: 'boolean', default: false },
        only: { type: 'string' },
        fleet: { type: 'string', multiple: true },
        utility: { type: 'string' },
        spread: { type: 'string' },
        rounds: { type: 'string' },
        start: { type: 'string' },
      },
    }).values
  } catch (error) {
    throw new WrongUsage((error as Error).message)
  }
}

/** The one that was given, or all. */
const chosen = <T extends string>(flag: string, given: string | undefined, all: readonly T[]): readonly T[] => {
  const meant = all.filter((one) => (given ?? one) === one)
  if (meant.length === 0) throw new WrongUsage(`${flag} does not know "${given}"; it knows ${all.join(', ')}`)
  return meant
}

const count = (flag: string, given: string): number => {
  if (!/^[1-9]\d*$/.test(given)) throw new WrongUsage(`${flag} "${given}" is no number from 1 on`)
  return Number(given)
}

/** `2+1x5`: two clusters with two HSMs and one, and five users. */
const shapeOf = (text: string): Shape => {
  const [hsms = '', users = ''] = /^\d+(?:\+\d+)*x\d+$/.test(text) ? text.split('x') : []
  const shape = { clusters: hsms.split('+').map(Number), users: Number(users) }
  const isOne =
    shape.users > 0 && shape.clusters.every((count) => count > 0) && shape.clusters.length <= CLUSTERS.length
  if (isOne) return shape
  throw new WrongUsage(
    `--fleet "${text}" is no fleet: HSMs of up to ${CLUSTERS.length} clusters and users, as in 2+2+2x5`,
  )
}

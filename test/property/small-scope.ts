import type { UtilityName } from '../../src/clusters/choose-utility.js'
import {
  CALL_FAULTS,
  type Call,
  HSM_FAULTS,
  PROCESS_FAULTS,
  STORE_WRITES,
} from '../world/process.js'
import type { Setup } from '../world/world.js'
import { CHANGES, type ChangeName, ONLY_BETWEEN_RUNS, OUTAGES } from './changes.js'
import { runStory } from './run-story.js'
import type { Event, Injection, Story, Turn } from './story.js'

/** Commands in a small fleet. The faults hit the last one. */
export interface Scenario {
  readonly name: string
  readonly setup: Setup
  readonly commands: readonly string[]
}

const PAUSED = 'start --pause-before finalize'
const SCENARIOS: readonly Scenario[] = [
  { name: 'start, 1 HSM', setup: { clusters: [1] }, commands: ['start'] },
  { name: 'start, 1+1 HSMs', setup: { clusters: [1, 1] }, commands: ['start'] },
  { name: 'start, 1+2 HSMs', setup: { clusters: [1, 2] }, commands: ['start'] },
  {
    name: 'start, 2 users',
    setup: { clusters: [1, 1], users: ['app', 'batch'] },
    commands: ['start'],
  },
  {
    name: 'start, quorum and MFA',
    setup: { clusters: [1, 1], quorum: 2, mfa: ['app'] },
    commands: ['start'],
  },
  {
    name: 'start, no old password',
    setup: { clusters: [1, 1], stored: null },
    commands: ['start --no-rollback'],
  },
  {
    name: 'start, current password',
    setup: { clusters: [1, 1] },
    commands: ['repair'],
  },
  {
    name: 'resume',
    setup: { clusters: [1, 1] },
    commands: ['start --pause-before canary', 'resume'],
  },
  {
    name: 'resume, other password',
    setup: { clusters: [1, 1] },
    commands: [PAUSED, 'resume --new-password generate'],
  },
  { name: 'rollback', setup: { clusters: [1, 2] }, commands: [PAUSED, 'rollback'] },
]

/** What the operator does after the fault. */
const REACTIONS = (['A', 'B'] as const).flatMap((machine) =>
  ['resume', 'rollback'].map((command): Turn => ({ machine, command })),
)

export const scenariosOf = (utility: UtilityName): readonly Scenario[] =>
  SCENARIOS.map((scenario) => ({ ...scenario, setup: { ...scenario.setup, utility } }))

const storyOf = (setup: Setup, turns: readonly Turn[]): Story => ({
  seed: 1,
  setup,
  rotations: [turns],
})

/** Every fault at every call of the last turn. With `events`, also every change of the world. */
async function* faulted(
  setup: Setup,
  turns: readonly Turn[],
  events: readonly Event[],
): AsyncGenerator<Turn[]> {
  const { world } = await runStory(storyOf(setup, turns))
  const calls: readonly Call[] = world.processes[turns.length - 1]?.calls ?? []
  for (const [index, { target, name }] of calls.entries()) {
    const isHsm = target !== undefined && name !== 'sign'
    // Only these calls can see a change of the world.
    const changes = isHsm || name === 'inventory' ? events : []
    const faults: Injection['what'][] = [
      ...PROCESS_FAULTS,
      ...CALL_FAULTS,
      ...(isHsm ? HSM_FAULTS : []),
      ...changes,
    ]
    for (const what of faults) {
      if (what === 'kill-late' && !isHsm && !STORE_WRITES.includes(name)) continue
      yield [
        ...turns.slice(0, -1),
        { ...(turns.at(-1) as Turn), during: [{ at: '', nth: index + 1, what }] },
      ]
    }
  }
}

const eventsOf = ({ clusters = [] }: Setup): readonly Event[] =>
  (Object.keys(CHANGES) as ChangeName[])
    .filter((change) => !ONLY_BETWEEN_RUNS.includes(change))
    // These stores have no replicas.
    .filter((change) => !change.startsWith('replica-'))
    .flatMap((change): Event[] => {
      if (clusters.length === 1) return [{ change, hsm: 'a1' }]
      const permanent =
        change in OUTAGES ? [{ change, hsm: 'b1', lasts: 'permanent' } as const] : []
      return [{ change, hsm: 'a1' }, { change, hsm: 'b1' }, ...permanent]
    })

/**
 * Every single fault of a scenario, with each reaction of the operator. With `pairs`, every fault
 * hits the reaction too.
 * @param isSelected whether to include the first fault with this index
 */
export async function* storiesOf(
  { setup, commands }: Scenario,
  { pairs, isSelected }: { pairs: boolean; isSelected: (index: number) => boolean },
): AsyncGenerator<Story> {
  const withoutFaults = commands.map((command): Turn => ({ machine: 'A', command }))
  let index = 0
  for await (const turns of faulted(setup, withoutFaults, eventsOf(setup))) {
    if (!isSelected(index++)) continue
    for (const reaction of REACTIONS) {
      if (!pairs) yield storyOf(setup, [...turns, reaction])
      else
        for await (const twice of faulted(setup, [...turns, reaction], []))
          yield storyOf(setup, twice)
    }
  }
}

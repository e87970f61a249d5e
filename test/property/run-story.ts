import { flagsOf, isStart } from '../world/command.js'
import type { Cluster, Hsm } from '../world/fleet.js'
import type { Process } from '../world/process.js'
import { World } from '../world/world.js'
import { CHANGES } from './changes.js'
import { Claims } from './claims.js'
import { runHostileStory } from './hostile-story.js'
import { type Advice, fixByHand, needlessStop, nextChoice, readAdvice } from './operator.js'
import type { StoryResult } from './story.js'
import { type Event, Random, type Story, stage, type Turn } from './story.js'
import { Witness } from './witness.js'

/** After the faults are over, the advice must end the rotation within this many commands. */
const MAX_COMMANDS = 16

/** Runs a story to its end, or to the first violation. */
export const runStory = async (story: Story): Promise<StoryResult> => {
  if (story.hostile) return runHostileStory(story)
  const runner = new StoryRunner(story)
  const { world, witness } = runner
  try {
    for (const turns of story.rotations)
      if (witness.violations.length === 0) await runner.rotate(turns)
  } catch (error) {
    witness.report(`an error is thrown: ${error instanceof Error ? error.stack : error}`)
  }
  return { world, violations: witness.violations }
}

export const formatStory = (story: Story, { world }: StoryResult): string =>
  `${JSON.stringify(story.setup)}\n${world.trace()}`

class StoryRunner {
  readonly world: World
  readonly witness: Witness
  readonly #claims: Claims
  readonly #random: Random
  /** The conditions that haven't ended yet. */
  #conditions: { readonly event: Event; readonly hsm: Hsm; readonly end: () => void }[] = []
  /** The processes whose end the witness hasn't seen. */
  readonly #open = new Set<Process>()
  /** The process that stopped last, and what it advises. */
  #last: Process | null = null
  #advice: Advice | null = null

  constructor(story: Story) {
    const { seed, setup } = story
    this.world = new World(setup)
    this.witness = new Witness(this.world)
    // The search for passwords is slow, and a leak would be in most stories.
    this.#claims = new Claims(this.witness, seed % 16 === 0)
    this.#random = new Random(~seed)
    stage(this.world, story, this.#random)
  }

  async rotate(turns: readonly Turn[]): Promise<void> {
    const random = this.#random
    // The advice after a rotation, to repair or to restore the old password, is the next one's
    // start.
    let advised = this.#advice?.commands.find((command) => isStart(command))
    if (advised !== undefined && random.oneIn(2)) this.#endConditions(() => true)
    for (const turn of turns) {
      const { commands = [] } = this.#advice ?? {}
      const command =
        advised ?? turn.command ?? (commands.length > 0 ? random.pick(commands) : undefined)
      advised = undefined
      if (command === undefined || (this.world.rotationId === null && !isStart(command))) continue
      await this.#runTurn(turn, command)
      if (this.witness.violations.length > 0) return
    }
    await this.#finish()
  }

  async #runTurn({ machine, before = [], during = [] }: Turn, command: string): Promise<void> {
    const { world } = this
    for (const event of before) this.#applyEvent(event)
    for (const { at, nth, what } of during) {
      world.at(at, typeof what === 'string' ? what : () => this.#applyEvent(what), { nth })
    }
    for (const sleeper of this.#open) {
      if (this.#random.oneIn(2))
        world.at('', () => this.#wake(sleeper), { nth: 1 + this.#random.below(100) })
    }
    await this.#run(machine, command)
    world.clearFaults()
  }

  /**
   * Ends all faults except the permanent ones, and checks that following the advice ends the
   * rotation.
   */
  async #finish(): Promise<void> {
    const { world, witness } = this
    world.note('the faults are over')
    this.#endConditions(({ lasts }) => lasts !== 'permanent')
    for (const sleeper of this.#open) {
      await this.#wake(sleeper).stopped()
      await this.#check(sleeper)
    }

    const tried = new Map<string, number>()
    for (let commands = 0; witness.violations.length === 0; commands += 1) {
      if (this.#hasEnded()) return
      const { code, commands: offered } = this.#advice ?? { code: 'no advice', commands: [] }
      fixByHand(world, { code, commands: offered })
      const command =
        nextChoice(tried, code, this.#usefulCommands(offered)) ??
        (code === 'USER_NOT_FOUND' ? this.#last?.commandLine : undefined)
      if (command === undefined || commands === MAX_COMMANDS)
        return witness.report(`the operator is stuck at ${code}`)
      await this.#run(this.#random.pick(['A', 'B'] as const), command)
      witness.report(needlessStop(this.#last as Process, witness.rotation))
    }
  }

  /** No rotation is open, and what the last command advises belongs to the next one. */
  #hasEnded(): boolean {
    if (this.world.record !== null) return false
    if (this.#advice === null) return true
    return (
      ['HSMS_SKIPPED', 'ROLLBACK_TOO_LATE', 'CLUSTERS_BEHIND'].includes(this.#advice.code) ||
      ['completed', 'rolled-back'].includes(this.#last?.outcome ?? '')
    )
  }

  /**
   * Skipping a working cluster, or switching to a rollback, would hide that the first advice
   * doesn't work.
   */
  #usefulCommands(offered: readonly string[]): readonly string[] {
    const [retry = ''] = offered
    const { clusters, record } = this.world
    const skips = [...skipsOf(retry), ...(record?.skipped.map(({ clusterId }) => clusterId) ?? [])]
    const isBroken = (cluster: Cluster) =>
      this.#conditions.some(({ hsm }) => hsm.cluster === cluster)
    // The operator skipped the only working cluster, during an outage that has ended since.
    const hasNoUsableCluster = clusters.every(
      (cluster) => isBroken(cluster) || skips.some((skip) => namesCluster(skip, cluster)),
    )
    const skipsBroken = (command: string) =>
      skipsOf(command).every(
        (skip) =>
          skips.includes(skip) ||
          clusters.some((cluster) => namesCluster(skip, cluster) && isBroken(cluster)),
      )
    const isSwitchToRollback = (command: string) =>
      command.startsWith('rollback') && !retry.startsWith('rollback')
    const choices = offered.filter(
      (command) => skipsBroken(command) && (hasNoUsableCluster || !isSwitchToRollback(command)),
    )
    return hasNoUsableCluster && isStart(retry)
      ? [...choices, retry.replace(/ --skip \S+/g, '')]
      : choices
  }

  async #run(machine: 'A' | 'B', command: string): Promise<void> {
    await this.world.time.pass(this.#random.pick([1000, 1000, 20_000, 200_000]))
    const process = this.world[machine].launch(command)
    this.#open.add(process)
    await process.stopped()
    await this.#check(process)
    // A process that woke meanwhile continues to its end.
    for (const other of this.#open)
      if (other.state !== 'asleep') await this.#check(await other.stopped())
  }

  async #check(process: Process): Promise<void> {
    if (process.state !== 'asleep') this.#open.delete(process)
    const codes = process.state === 'ended' ? process.codes : []
    this.world.note(
      `${process.machine.name}${process.pid}: ${[process.outcome, ...codes].join(' ')}`,
    )
    await this.#claims.check(process)
    this.#last = process
    this.#advice = await readAdvice(process)
    const { record, decided } = this.witness.rotation ?? {}
    const wasRollback =
      process.state === 'ended' &&
      process.commandLine.startsWith('rollback') &&
      !codes.includes('TAKEN_OVER')
    const canSwitchToRollback =
      this.world.record?.rotationId === process.rotationId &&
      record?.direction === 'forward' &&
      record.knowsOld &&
      decided === null
    if (wasRollback && canSwitchToRollback && this.#advice?.commands[0]?.startsWith('resume')) {
      this.witness.report('the advice after a rollback continues forward')
    }
  }

  #wake(sleeper: Process): Process {
    if (sleeper.state === 'asleep') this.world.note(`${sleeper.machine.name}${sleeper.pid} wakes`)
    return sleeper.wake()
  }

  #applyEvent(event: Event): void {
    const { world } = this
    const { change, user = 'app', lasts } = event
    const hsm = world.hsm(event.hsm)
    world.note(`${change}: ${hsm.id} ${user}${lasts === undefined ? '' : `, lasts ${lasts}`}`)
    this.witness.forgetWaits()
    const end = CHANGES[change](hsm, world, user)
    if (typeof end !== 'function') return
    this.#conditions.push({ event, hsm, end: end as () => void })
    if (typeof lasts === 'number')
      world.time.after(lasts * 1000, () => this.#endConditions((other) => other === event))
  }

  #endConditions(isOver: (event: Event) => boolean): void {
    for (const { event, end } of this.#conditions.filter(({ event }) => isOver(event))) {
      this.world.note(`over: ${event.change} ${event.hsm}`)
      this.witness.forgetWaits()
      end()
    }
    this.#conditions = this.#conditions.filter(({ event }) => !isOver(event))
  }
}

const skipsOf = (command: string): readonly string[] => flagsOf(command).get('skip') ?? []

const namesCluster = (skip: string, { id, region, all }: Cluster): boolean =>
  skip === id || skip === region || all.some((hsm) => hsm.id === skip)

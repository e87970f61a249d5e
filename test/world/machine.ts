import type { RotationId } from '../../src/common/ids.js'
import { status } from '../../src/family/actions/status.js'
import { readStatus } from '../../src/rotation/history/status.js'
import type { Summary } from '../../src/rotation/history/summary.js'
import type { Entry } from '../../src/rotation/journal/events.js'
import type { Journals } from '../../src/rotation/journal/journal.js'
import type { Checkpoint } from '../../src/rotation/record/pending-record.js'
import { memoryFailedLogins } from '../helpers/memory-failed-logins.js'
import { familyOf, runCommand } from './command.js'
import { Process } from './process.js'
import { contextOf } from './services.js'
import type { World } from './world.js'

/** A host with its own state folder. */
export class Machine {
  journals = plainJournals()
  failedLogins = memoryFailedLogins()
  lockHolder: Process | null = null
  /** The check that has this machine's lock. */
  checker: Process | null = null

  constructor(
    private readonly world: World,
    readonly name: string,
  ) {}

  /**
   * Runs `lockstep rotate …` until it ends, is killed or falls asleep.
   * @param commandLine for example `start --pause-before canary` or `resume --skip hsm-b1`
   */
  run(commandLine: string): Promise<Process> {
    return this.launch(commandLine).stopped()
  }

  /** Starts a command without letting time pass. */
  launch(commandLine: string): Process {
    const process = new Process(this.world, this, commandLine)
    this.world.note(`${this.name}${process.pid}$ ${commandLine}`)
    process.run(runCommand(process))
    return process
  }

  /**
   * What `rotate status` says about the last rotation that any machine has begun.
   * @throws {LockstepError} `NO_ROTATION`
   */
  async status({ store = true, rotationId = this.world.rotationId } = {}): Promise<Summary> {
    const rotation = { rotationId: rotationId as RotationId, users: this.world.userKeys }
    const isRunning = async (id: string) => this.lockHolder?.rotationId === id
    return (
      await readStatus(rotation, {
        journals: this.journals,
        store: store ? this.world.store : null,
        host: this.name,
        isRunning,
      })
    ).summary
  }

  /**
   * The same for a command line that knows only the family, and finds the rotation in the store.
   * @throws {LockstepError}
   */
  async statusOfFamily(): Promise<Summary> {
    const { world } = this
    const context = contextOf(new Process(world, this, 'status'), familyOf(world))
    return (await status(context, {})).summary
  }

  loseJournals(): void {
    this.journals = plainJournals()
  }
}

let lines = 0

/** These neither hash nor parse, which would take a third of a story's time. */
const plainJournals = (): Journals => {
  const files = new Map<RotationId, [Entry, Checkpoint][]>()
  return {
    list: async () => [...files.keys()],
    read: async (rotationId, onEntry, after) => {
      for (const line of files.get(rotationId)?.slice(after?.entries) ?? []) onEntry(...line)
    },
    open: async (rotationId) => {
      const file = files.get(rotationId) ?? []
      files.set(rotationId, file)
      const append = async (entry: Entry) => {
        lines += 1
        const checkpoint = { entries: file.length + 1, sha256: `${lines}` }
        file.push([entry, checkpoint])
        return checkpoint
      }
      return { append, close: async () => {} }
    },
  }
}

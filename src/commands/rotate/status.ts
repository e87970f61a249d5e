import { hostname } from 'node:os'
import { BaseCommand } from '../../cli/base-command.js'
import { exitCodes } from '../../cli/exit-codes.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { flagsOf } from '../../cli/options/flags.js'
import { parseRotationId } from '../../cli/options/values.js'
import { whichRotation } from '../../cli/which-rotation.js'
import type { LockHolder } from '../../domain/cluster-lock.js'
import { refusal } from '../../domain/errors.js'
import type { RotationId } from '../../domain/ids.js'
import { followRotation } from '../../domain/rotation/follow-rotation.js'
import type { JournalEntry } from '../../domain/rotation/journal-entry.js'
import { describeAction } from '../../domain/rotation/last-action.js'
import type { RotationLedger } from '../../domain/rotation/ledger.js'
import { exitCodeFor, type RotationDocument, rotationDocument } from '../../domain/rotation/outcome.js'
import { rotationOf } from '../../domain/rotation/rotation.js'
import { type OwedElsewhere, owedBeside } from '../../use-cases/rotation/find-rotation.js'
import { goneOnSince, type NewerRun } from '../../use-cases/rotation/open/superseded.js'
import { holdersOf, preparing, type RotationHolder } from '../../use-cases/rotation/rotation-holder.js'

type ShownHolder = Omit<RotationHolder, 'runs'>

/** The document of the rotation, and who works on it right now. */
export interface StatusDocument extends RotationDocument {
  readonly holder: ShownHolder | null
  /** Whose process is gone and did not write down how it ended, as one that was killed. */
  readonly holderGone: ShownHolder | null
  /** What other rotations still owe; only where no rotation was asked for by name. */
  readonly owedElsewhere?: readonly OwedElsewhere[]
  /** Why what it owes can only be given by a newer run, and by which; absent where that is not so. */
  readonly superseded?: RotationDocument['error']
  /** What newer runs have given its users since; absent where there is nothing of it. */
  readonly newer?: readonly NewerRun[]
}

export default class RotateStatus extends BaseCommand {
  static override summary = 'Show which HSM holds which credential, as a rotation left it.'
  static override description =
    `Reads the journal and the locks of this machine; no HSM is asked. Without --rotation it is the family's newest rotation, the
only open one, or else the newest. What older ones still owe is named with it.

With --watch it first shows what happens while another process works on the rotation, until that ends. Of another machine it sees
what that writes into a state directory that both use.

${exitCodes({
  0: 'completed, or rolled back',
  3: 'no such rotation, or none that has begun',
  4: 'not finished; resume goes on with it, unless a process works on it',
  6: 'completed with debt, or rolled back with debt or with cells that nobody could prove; or a command for a rotation that is through failed',
  130: 'you stopped watching; the rotation continues',
})}`
  static override examples = [
    '<%= config.bin %> <%= command.id %>',
    '<%= config.bin %> <%= command.id %> payments',
    '<%= config.bin %> <%= command.id %> payments --watch',
    '<%= config.bin %> <%= command.id %> --rotation r-20260301-031500-k7q2 --json',
  ]
  static override args = familyArg
  static override flags = flagsOf('file', 'rotation', 'watch')

  async run(): Promise<StatusDocument> {
    const parsed = await this.parse(RotateStatus)
    const { rotation, watch: isWatched } = parsed.flags
    const named = rotation === undefined ? null : parseRotationId(rotation)
    if (!isWatched) return this.showStatus(named)
    const { watch } = await import('../../cli/watch.js')
    const watcher = { wiring: this.wiring, note: (text: string) => this.note(text), mayDraw: !this.jsonEnabled() }
    return this.showStatus(await watch(named, this.family, watcher))
  }

  /**
   * Shows how a rotation stands and leaves with its exit code.
   * @param named null for the newest one
   */
  private async showStatus(named: RotationId | null): Promise<StatusDocument> {
    const shelf = await this.wiring.journals()
    const lockFinder = await this.wiring.lockFinder()
    const prepared = named === null ? await preparing(lockFinder) : []
    if (prepared.length > 0) await this.tellPrepared(prepared, (await shelf.list()).length > 0)
    const rotationId = named ?? (await whichRotation(undefined, this.family, this.wiring))
    // The locks first: a run that ends in between has written its end into the journal before it let them go.
    const locks = await lockFinder.find(rotationId)
    const { ledger, torn, last } = await followRotation(shelf, rotationId)
    const rotation = rotationOf(ledger)
    const journal = await shelf.head(rotationId)
    const document = {
      ...rotationDocument(rotation),
      ...(journal === null ? {} : { journal }),
    }
    const { holder, gone } = holdersOf(locks, rotation, hostname())
    const heldBy = document.outcome === 'paused' ? holder : null
    const since = document.outcome === 'paused' ? null : await goneOnSince(ledger, shelf)
    const newer = since?.newer ?? []
    if (!this.jsonEnabled()) {
      const { renderRotation } = await import('../../cli/views/rotation.js')
      const outcome = heldBy?.runs ? 'under way' : document.outcome
      this.log(renderRotation(document, { outcome, opening: newer.length === 0 ? ledger.settings : null }))
    }
    if (torn && heldBy === null)
      this.note('the last line of the journal was cut off while it was written; what it announced was not begun')
    const superseded = since?.why == null ? null : this.describe(since.why)
    if (newer.length > 0 && !this.jsonEnabled()) {
      const { renderNewer } = await import('../../cli/views/rotation.js')
      this.note(renderNewer(newer))
    }
    if (!this.jsonEnabled()) await this.sayHowItGoesOn(document, ledger, { heldBy, gone, superseded }, last)
    process.exitCode = exitCodeFor(document)
    const stated = {
      ...document,
      holder: shown(holder),
      holderGone: shown(gone),
      ...(newer.length === 0 ? {} : { newer }),
      ...(superseded === null ? {} : { superseded }),
    }
    if (named !== null) return stated
    const owedElsewhere = await owedBeside(shelf, rotationId)
    if (owedElsewhere.length > 0 && !this.jsonEnabled()) {
      const { renderOwed } = await import('../../cli/views/rotation.js')
      this.note(renderOwed(owedElsewhere))
    }
    return { ...stated, owedElsewhere }
  }

  /** @throws {OperatorError} `NOT_BEGUN` where there is no other rotation to show */
  private async tellPrepared(prepared: readonly LockHolder[], isAnotherThere: boolean): Promise<void> {
    const { renderPrepared } = await import('../../cli/views/rotation.js')
    if (isAnotherThere) return this.note(renderPrepared(prepared))
    throw refusal('NOT_BEGUN', `there is no rotation yet; ${renderPrepared(prepared)}`, [
      'lockstep rotate status   again once its question is answered',
    ])
  }

  private async sayHowItGoesOn(
    document: RotationDocument,
    ledger: RotationLedger,
    {
      heldBy,
      gone,
      superseded,
    }: {
      readonly heldBy: RotationHolder | null
      readonly gone: RotationHolder | null
      readonly superseded: RotationDocument['error'] | null
    },
    last: JournalEntry,
  ): Promise<void> {
    const [{ renderHolder, renderPause }, { rollbackOutlook }] = await Promise.all([
      import('../../cli/views/rotation.js'),
      import('../../use-cases/rotation/open/rollback-outlook.js'),
    ])
    const words =
      heldBy === null
        ? renderPause(document, rollbackOutlook(ledger), gone, superseded)
        : renderHolder(document, heldBy, { last: describeAction(last), meansBack: ledger.meansBack })
    if (words !== null) this.note(words)
  }
}

const shown = (holder: RotationHolder | null): ShownHolder | null => {
  if (holder === null) return null
  const { user, host, pid, since } = holder
  return { user, host, pid, since }
}

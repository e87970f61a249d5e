import type { Interfaces } from '@oclif/core'
import { type ClusterRef, refOf, showClusterRef } from '../domain/cluster.js'
import { durationInWords } from '../domain/duration.js'
import { usageError } from '../domain/errors.js'
import { MAX_SESSIONS } from '../domain/hsm-console.js'
import type { ClusterId, RotationId } from '../domain/ids.js'
import { followReadable, followRotation } from '../domain/rotation/follow-rotation.js'
import type { JournalEntry } from '../domain/rotation/journal-entry.js'
import { describeAction } from '../domain/rotation/last-action.js'
import type { RotationLedger } from '../domain/rotation/ledger.js'
import type { RotationDocument } from '../domain/rotation/outcome.js'
import { type Rotation, rotationOf } from '../domain/rotation/rotation.js'
import { wayBackOf } from '../domain/rotation/way-back.js'
import { Secret } from '../domain/secret.js'
import type { Settings } from '../domain/settings.js'
import { describePlaces } from '../use-cases/rotation/describe-plan.js'
import { type ReopenRequest, STOP_FIRST } from '../use-cases/rotation/open/reopen.js'
import { RollbackRefused } from '../use-cases/rotation/open/rollback-refused.js'
import { settleStore } from '../use-cases/rotation/open/settle-store.js'
import { goneOnSince, type NewerRun } from '../use-cases/rotation/open/superseded.js'
import type { ReopenPorts, RunOptions } from '../use-cases/rotation/ports.js'
import { lookAgain } from '../use-cases/rotation/survey/unseen-regions.js'
import { scopeForClusters } from '../use-cases/scope-for-clusters.js'
import type { Given } from './base-command.js'
import { discoverAgain, discoverUnseen } from './discover-again.js'
import { discoveryScope } from './discovery-scope.js'
import { familyArg } from './families/family-arg.js'
import { NO_STORE } from './no-store.js'
import { readOfficers, resolveOfficers } from './officers.js'
import { flagsOf } from './options/flags.js'
import { parseClusterRef } from './options/values.js'
import { readPasswordFlag, resolvePasswords } from './passwords.js'
import { RotationCommand, WRITE_OPTIONS } from './rotation-command.js'
import { rotationDefaults, withoutLostAccounts } from './rotation-defaults.js'
import { runOptions, silenceLimits, stagesOf } from './run-options.js'
import { readSigning } from './signing.js'
import { whichRotation } from './which-rotation.js'

/** Flags of `rotate resume` and `rotate rollback`. */
export const reopenFlags = flagsOf(
  ...WRITE_OPTIONS,
  'FAILURES',
  'rotation',
  'create-missing',
  'new-password',
  'current-password',
  'bake',
)

/** What a family begins with: another password in the middle of a rotation is given by name. */
const withoutNewPassword = (settings: Settings): Settings => {
  const { 'new-password': _, 'current-password': __, ...others } = settings
  return others
}

/** @throws {OperatorError} `BAD_CLUSTER_REFERENCE`, `SERIALS_FOR_NOBODY` (exit 2) */
const readNewSerials = (texts: readonly string[], clusters: readonly ClusterRef[]): readonly ClusterId[] =>
  texts.map((text) => {
    const { clusterId } = parseClusterRef(text)
    if (clusters.some((cluster) => cluster.clusterId === clusterId)) return clusterId
    throw usageError(
      'SERIALS_FOR_NOBODY',
      `--accept-new-serials names ${text}, which takes no part in this rotation`,
      clusters.map((cluster) => `--accept-new-serials ${showClusterRef(cluster)}`),
    )
  })

type ReopenFlagValues = Interfaces.InferredFlags<typeof reopenFlags>

/** What `rotate resume` and `rotate rollback` share: they differ in the direction alone. */
export abstract class ReopenCommand extends RotationCommand {
  /** What the journal says, and what the family's file says where the journal says nothing. */
  protected override async defaultsFor(given: Given): Promise<readonly Settings[]> {
    const family = await super.defaultsFor(given)
    const rotationId = await whichRotation(given.flags['rotation'] as string | undefined, this.family, this.wiring)
    const { ledger } = await followReadable(await this.wiring.journals(), rotationId)
    const journal = ledger === null ? [] : [rotationDefaults(ledger)]
    const known = [...journal, ...family.map(withoutNewPassword)].map(withoutLostAccounts)
    return [{ rotation: rotationId }, ...known]
  }

  /** Whether the command has nothing to do with a rotation that is closed already. */
  protected abstract readonly goesForward: boolean

  protected async reopen(
    work: (request: ReopenRequest, ports: ReopenPorts) => Promise<Rotation>,
  ): Promise<RotationDocument> {
    const { flags } = await this.parse({ args: familyArg, flags: reopenFlags, enableJsonFlag: true })
    await this.notify(flags)
    const rotationId = await whichRotation(flags.rotation, this.family, this.wiring)
    const stop = await this.listenToLeave(() => rotationId)
    try {
      return await this.workOn(rotationId, flags, work)
    } catch (error) {
      return await this.showRefusal(rotationId, error)
    } finally {
      stop.release()
    }
  }

  private async workOn(
    rotationId: RotationId,
    flags: ReopenFlagValues,
    work: (request: ReopenRequest, ports: ReopenPorts) => Promise<Rotation>,
  ): Promise<RotationDocument> {
    const lockForm = this.lockForm(flags)
    const shelf = await this.wiring.journals()
    const { ledger, last } = await followRotation(shelf, rotationId)
    const known = rotationOf(ledger)
    const { plan, facts } = known
    const { config } = facts
    const goesBack = !this.goesForward || known.direction === 'back'
    const lost = known.lostClusters.map(refOf)
    const clusters = [plan.source, ...plan.destinations].map(refOf)
    const options: RunOptions = {
      ...runOptions(flags, stagesOf(facts.procedure, goesBack)),
      createMissing: flags['create-missing'],
      acceptNewSerials: readNewSerials(flags['accept-new-serials'] ?? [], [...clusters, ...lost]),
    }
    const lock = this.lockChoice(lockForm, flags, config.utility)
    // One that was lost is made anew in its place; any other that is not there is a slip.
    const mayBeNew = (store: string) => store === facts.store
    const askUnseen = async () =>
      discoverUnseen(await discoveryScope(flags, this.wiring), refOf(plan.source), this.wiring)
    if (known.closed && this.goesForward) {
      const { newer } = await goneOnSince(ledger, shelf)
      if (newer.length === 0) this.noteClosed(known)
      if ('store' in this.typed) {
        const settled = await settleStore(
          ledger,
          await this.openStore(flags, await this.wiring.secrets(), { mayBeNew }),
        )
        if (settled !== null) this.note(settled)
      }
      if (known.direction === 'back' || known.unseenRegions.length === 0) return this.showClosed(known, newer)
      const ports = await this.wiring.rotationPorts(lock)
      const view = await this.progressView()
      const looked = await lookAgain(rotationId, {
        ...ports,
        progress: view.progress,
        discoverUnseen: await askUnseen(),
      }).finally(() => view.end())
      return this.showClosed(looked, newer)
    }
    await this.refuseWhereItRuns(rotationId, last, goesBack && known.direction !== 'back')
    const { users } = plan
    const next = readPasswordFlag('--new-password', flags['new-password'])
    if (facts.procedure === 'repair' && next.forms.some(({ form }) => form.kind === 'generate')) {
      throw usageError(
        'REPAIR_MAKES_NO_PASSWORD',
        `--new-password generate makes a new password, and ${rotationId} is a repair: it gives what its origin holds`,
        ['--new-password SECRET, what --password gave when it began'],
      )
    }
    const given = readPasswordFlag('--current-password', flags['current-password'])
    const skipped = plan.leftOut.map(refOf)
    const officers = readOfficers(flags, clusters, lost, skipped)
    if (goesBack && known.direction !== 'back' && !flags.yes) {
      await this.askFirst(ledger, given.forms.length > 0, silenceLimits(flags, config.utility).commandMs)
    }
    const secrets = await this.wiring.secrets()
    const officerOf = await resolveOfficers(officers, secrets)
    const signing = await readSigning(
      flags,
      { clusters: [...clusters, ...lost, ...skipped], officers, users },
      this.wiring,
    )
    // A repair that copies what an HSM holds has none.
    const store = facts.store === null ? NO_STORE : await this.openStore(flags, secrets, { mayBeNew })
    const currentPasswords = await resolvePasswords(given, users, secrets)
    const newPasswords = await resolvePasswords(next, users, secrets)
    const scope = scopeForClusters(await discoveryScope(flags, this.wiring), [...clusters, ...lost])
    const state = await this.wiring.rotationPorts(lock)
    const stop = await this.listen(
      () => rotationId,
      () => true,
    )
    const view = await this.progressView()
    const hsms = await this.console(flags, config, known.plan.roster)
    await this.noteWho(flags, { clusters, scope, officers, signing }, hsms)
    try {
      const rotation = await work(
        {
          rotationId,
          options,
          retryOfficer: flags['retry-officer'],
          newPasswords,
          currentPasswords,
          commandMs: silenceLimits(flags, config.utility).commandMs,
        },
        {
          ...state,
          leftovers: await this.wiring.leftovers(),
          hooks: await this.wiring.hooks(flags),
          console: hsms,
          officerOf,
          signing,
          lockoutLimit: flags['lockout-limit'],
          concurrency: MAX_SESSIONS,
          stop,
          store,
          progress: view.progress,
          discover: discoverAgain(scope, [...clusters, ...lost], this.wiring),
          discoverUnseen: await askUnseen(),
          ...this.invocation(),
        },
      )
      await view.end()
      return await this.showRotation(rotation)
    } finally {
      await view.end()
      stop.release()
    }
  }

  /**
   * Nobody is asked for passwords of a rotation that another process works on.
   * @throws {OperatorError} `LOCKED` (exit 5)
   */
  private async refuseWhereItRuns(rotationId: RotationId, last: JournalEntry, turnsBack: boolean): Promise<void> {
    const found = await (await this.wiring.lockFinder()).find(rotationId)
    const held = found.find(({ process: its, holder }) => its === 'runs' && holder.pid !== process.pid)
    if (held === undefined) return
    const { lockedBy, following } = await import('../adapters/lock/locked-by.js')
    const advice = [...(turnsBack ? [STOP_FIRST] : []), following(held.holder, true)]
    throw lockedBy(held.clusterId, held.holder, describeAction(last), advice)
  }

  /**
   * Asks before a rollback begins, where somebody can answer. Elsewhere it begins: scripts and runbooks call it so.
   * @param commandMs how long an HSM may take for a command, in milliseconds
   * @throws {RollbackRefused} `DECLINED`, and where it would be refused anyway
   */
  private async askFirst(ledger: RotationLedger, isCurrentGiven: boolean, commandMs: number): Promise<void> {
    if (process.stdin.isTTY !== true || process.stderr.isTTY !== true) return
    const { rotationId } = ledger.facts
    const [{ previewRollback }, { refuseRollback }, { renderRollback }] = await Promise.all([
      import('../use-cases/rotation/open/rollback-preview.js'),
      import('../use-cases/rotation/open/rollback-outlook.js'),
      import('./views/rollback.js'),
    ])
    const given = isCurrentGiven ? ledger.plan.users.map(({ key }) => [key, new Secret('')] as const) : []
    refuseRollback(ledger, { currentPasswords: new Map(given) }, { lostMayBeBack: true })
    // What was proved and is kept comes before what is typed.
    const isTypedUsed = isCurrentGiven && !wayBackOf(ledger).byCurrent
    this.note(renderRollback(ledger, previewRollback(ledger, isCurrentGiven), isTypedUsed))
    const leftMs = ledger.lateSince + commandMs - Date.now()
    if (leftMs > 0) {
      const time = durationInWords(leftMs)
      this.note(`It waits ${time} first: a command that was not answered could take effect until then.`)
    }
    const operator = await this.wiring.operator(false)
    if (await operator.confirm(`Take ${rotationId} back?`)) return
    throw new RollbackRefused('DECLINED', 'declined; nothing has changed', {
      suggestions: [`to go forward: lockstep rotate resume --rotation ${rotationId}`],
    })
  }

  /** @param newer what other runs have given since, so that what is shown is history */
  private async showClosed(rotation: Rotation, newer: readonly NewerRun[]): Promise<RotationDocument> {
    const document = await this.showRotation(rotation, newer.length > 0)
    if (newer.length === 0) return document
    if (!this.jsonEnabled()) this.note((await import('./views/rotation.js')).renderNewer(newer))
    return { ...document, newer } as RotationDocument
  }

  /** What closed it was true then; it is not asked again, and says so. */
  private noteClosed({ facts, plan, outcome }: Rotation): void {
    if (!outcome.startsWith('completed') || facts.store === null) return
    const repair = `lockstep users repair --to-current --store ${facts.store} ${describePlaces(plan)}`
    this.note(
      `${facts.rotationId} is completed, and no HSM is asked again: ${repair}   brings along one that joined since`,
    )
  }
}

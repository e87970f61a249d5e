import type { LockChoice } from '../../adapters/rotation-state.js'
import type { Given } from '../../cli/base-command.js'
import { discoverAgain } from '../../cli/discover-again.js'
import { exitCodes, paragraph } from '../../cli/exit-codes.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { NO_STORE } from '../../cli/no-store.js'
import { readOfficers, resolveOfficers } from '../../cli/officers.js'
import { type FlagValues, flagsOf } from '../../cli/options/flags.js'
import { parseClusterRef } from '../../cli/options/values.js'
import { readPasswordFlag, resolvePasswords } from '../../cli/passwords.js'
import { type BeginPorts, RotationCommand, WRITE_OPTIONS } from '../../cli/rotation-command.js'
import { sameClustersDefaults } from '../../cli/rotation-defaults.js'
import { readTarget } from '../../cli/rotation-target.js'
import { REPAIR_STAGES, runOptions } from '../../cli/run-options.js'
import { readSigning } from '../../cli/signing.js'
import { soughtBy } from '../../cli/which-rotation.js'
import { refOf, withRole } from '../../domain/cluster.js'
import { usageError } from '../../domain/errors.js'
import { MAX_SESSIONS } from '../../domain/hsm-console.js'
import type { UserKey } from '../../domain/hsm-user.js'
import { type ClusterId, type HsmId, isHsmId, type UnitId } from '../../domain/ids.js'
import type { Cell } from '../../domain/rotation/cell.js'
import type { RotationDocument } from '../../domain/rotation/outcome.js'
import type { Settings } from '../../domain/settings.js'
import { lastRotation } from '../../use-cases/rotation/find-rotation.js'
import { previewRepair, type RepairPreview, repairUsers } from '../../use-cases/rotation/open/repair.js'
import { type RepairWrite, repairWrites } from '../../use-cases/rotation/repair-writes.js'

/** What `--dry-run --json` prints. */
interface PreviewDocument {
  /** What users are copied from; null where CURRENT of the store is given. */
  readonly from: UnitId | null
  /** Whether logins show which HSMs hold it. */
  readonly proved: boolean
  readonly users: readonly UserKey[]
  readonly cells: readonly Cell[]
  readonly writes: readonly RepairWrite[]
}

export default class UsersRepair extends RotationCommand {
  static override summary = 'Give HSMs what another one holds, or what the store keeps as CURRENT.'
  static override description = `${paragraph(
    'For HSMs that fell out of step: that hold another password, or lack a user. With --from users are copied from an HSM',
    'or a cluster; what --password says it holds is compared and proved by logins, and without --password nothing is.',
    'With --to-current every HSM is brought to CURRENT of the store, and proved. HSMs that hold it are left alone. What',
    'would be written is shown before the question. Looking costs one failed login on each HSM that holds another password.',
  )}

${paragraph(
  'A repair has a journal: rotate status, resume and rollback work on it. What it overwrites nobody knows, so that it can',
  'be rolled back only from HSMs of the same cluster that it did not write.',
)}

${exitCodes({
  0: 'every HSM holds it, or was given it where nobody knows the password to prove it; with --dry-run: shown',
  1: 'unexpected failure; rotate status shows how things stand',
  2: 'a flag is wrong',
  3: 'declined, or refused for a fact found by asking; nothing has changed',
  4: 'paused; rotate resume goes on',
  5: 'another run works on one of the clusters, or is not finished there',
  6: 'completed with debt: HSMs that --allow-unreachable names stayed behind; or the --after-change command failed',
  130: 'interrupted before anything changed',
})}`
  static override usage = [
    '--source CLUSTER --destination CLUSTER... --user CU:NAME... --officer NAME --officer-password SECRET --from HSM|CLUSTER',
    '--source CLUSTER --destination CLUSTER... --user CU:NAME... --officer NAME --officer-password SECRET --to-current --store STORE',
  ]
  static override examples = [
    '<%= config.bin %> <%= command.id %> payments --to-current --dry-run',
    '<%= config.bin %> <%= command.id %> --source us-east-1/cluster-aaaaaaaaaaa --destination eu-west-1/cluster-bbbbbbbbbbb --user CU:app_crypto --to-current --store file:credentials.age --store-passphrase prompt --officer admin --officer-password prompt --dry-run',
    '<%= config.bin %> <%= command.id %> --source us-east-1/cluster-aaaaaaaaaaa --destination eu-west-1/cluster-bbbbbbbbbbb --user CU:app_crypto --from us-east-1/cluster-aaaaaaaaaaa --password prompt --officer admin --officer-password prompt',
    '<%= config.bin %> <%= command.id %> --source us-east-1/cluster-aaaaaaaaaaa --user CU:app_crypto --from hsm-abcdefghijk --officer admin --officer-password prompt',
  ]
  static override args = familyArg
  static override flags = flagsOf(...WRITE_OPTIONS, 'CLUSTERS', 'user', 'from', 'password', 'to-current', 'dry-run')

  /** What nobody says is as the last rotation of these users on these clusters had it: who works there, and with which store. */
  protected override async defaultsFor(given: Given): Promise<readonly Settings[]> {
    const family = await super.defaultsFor(given)
    const { source, user } = given.flags as Settings
    if (this.family === null && source === undefined) return family
    const about = { ...this.family, ...(given.flags as Settings), ...(user === undefined ? {} : { user }) }
    const last = await lastRotation(await this.wiring.journals(), soughtBy(about))
    if (last === null) return family
    const known = sameClustersDefaults(last)
    const told = ['officer', 'store'].filter((name) => isTaken(name, known, [given.flags, this.family ?? {}]))
    const words = told.map((name) => `--${name} ${[known[name]].flat().join(` --${name} `)}`)
    if (words.length > 0) this.note(`As in ${last.facts.rotationId}: ${words.join(' ')}`)
    return [...family, known]
  }

  async run(): Promise<RotationDocument | PreviewDocument> {
    const { flags } = await this.parse(UsersRepair)
    const from = readOrigin(flags)
    const options = runOptions(flags, REPAIR_STAGES)
    const hooks = await this.wiring.hooks(flags)
    await this.notify(flags)
    const lockForm = this.lockForm(flags)
    const target = await readTarget(flags, null, this.wiring, { wholeFamily: false })
    refuseForeignOrigin(from, [target.request.source, ...target.request.destinations])
    const said = readPasswordFlag('--password', flags.password)
    const clusters = [target.request.source, ...target.request.destinations]
    const officers = readOfficers(flags, clusters)
    const signing = await readSigning(flags, { clusters, officers, users: target.users }, this.wiring)
    const secrets = await this.wiring.secrets()
    const officerOf = await resolveOfficers(officers, secrets)
    const store = from === null ? await this.openStore(flags, secrets, { write: false }) : NO_STORE
    if (from !== null && 'store' in this.typed) this.note('--store is not used: --from copies what an HSM holds')
    const passwords = await resolvePasswords(said, target.users, secrets)
    const { chosen, config } = await this.find(target)
    if (!flags['dry-run']) this.noteLocalLock(lockForm, 'repair')
    const taking = [chosen.source, ...chosen.destinations]
    const hsms = await this.console(flags, config, chosen.roster)
    if (!flags['dry-run']) {
      await this.noteWho(flags, { clusters: taking.map(withRole), scope: target.scope, officers, signing }, hsms)
    }
    const request = {
      chosen,
      users: target.users,
      rules: { lockoutLimit: flags['lockout-limit'] },
      options,
      from,
      passwords,
      retryOfficer: flags['retry-officer'],
      config,
    }
    const ports = {
      console: hsms,
      officerOf,
      signing,
      lockoutLimit: flags['lockout-limit'],
      concurrency: MAX_SESSIONS,
      store,
      hooks,
      operator: await this.wiring.operator(flags.yes),
      discover: discoverAgain(target.scope, taking.map(refOf), this.wiring),
    }
    const lock = this.lockChoice(lockForm, flags, config.utility)
    if (flags['dry-run']) {
      return this.preview(lock, (begun) => previewRepair(request, { ...ports, ...begun, showRepair: async () => {} }))
    }
    return this.begin(lock, ({ settle, ...begun }) =>
      repairUsers(request, {
        ...ports,
        ...begun,
        showRepair: async (preview) => {
          await settle()
          await this.showPreview(preview)
        },
      }),
    )
  }

  private async preview(
    lock: LockChoice,
    look: (ports: Omit<BeginPorts, 'settle'>) => Promise<RepairPreview>,
  ): Promise<PreviewDocument> {
    const { progress } = await this.progressView({ plain: true })
    const stop = await this.listenToLeave(() => null)
    try {
      const preview = await look({
        ...(await this.wiring.rotationPorts(lock)),
        stop,
        progress,
        ...this.invocation(),
      })
      await this.showPreview(preview)
      const { plan, from, isProved, cells } = preview
      return { from, proved: isProved, users: plan.users.map(({ key }) => key), cells, writes: repairWrites(preview) }
    } finally {
      stop.release()
    }
  }

  private async showPreview(preview: RepairPreview): Promise<void> {
    const { renderRepair } = await import('../../cli/views/repair.js')
    this.note(renderRepair(preview))
  }
}

/** Whether a setting comes from what is known, because nobody says it. */
const isTaken = (name: string, known: Settings, said: readonly Readonly<Record<string, unknown>>[]): boolean =>
  known[name] !== undefined && said.every((one) => one[name] === undefined)

/**
 * A cluster that is not named is none of the repair's; of an HSM only AWS knows where it is.
 * @throws {OperatorError} `UNKNOWN_HSM` (exit 2)
 */
const refuseForeignOrigin = (
  from: HsmId | ClusterId | null,
  clusters: readonly { readonly clusterId: ClusterId }[],
): void => {
  if (from === null || isHsmId(from) || clusters.some(({ clusterId }) => clusterId === from)) return
  throw usageError('UNKNOWN_HSM', `--from names ${from}, which is no HSM or cluster of this repair`, [
    `clusters: ${clusters.map(({ clusterId }) => clusterId).join(', ')}`,
  ])
}

/**
 * What the HSMs are to hold: what an HSM or a cluster holds, or null for CURRENT of the store.
 * @throws {OperatorError} `ORIGIN_MISSING`, `TWO_ORIGINS`, `PASSWORD_OF_NOBODY`, `BAD_ORIGIN` (exit 2)
 */
const readOrigin = (flags: FlagValues<'from' | 'password' | 'to-current'>): HsmId | ClusterId | null => {
  const { from, password = [], 'to-current': toCurrent } = flags
  if (from === undefined && !toCurrent) {
    throw usageError('ORIGIN_MISSING', 'neither --from nor --to-current says what the HSMs are to hold', [
      '--from CLUSTER   copies users from an HSM or a cluster that is right; --password prompt proves it',
      '--to-current --store STORE   gives what the store keeps as CURRENT',
    ])
  }
  if (from !== undefined && toCurrent) {
    throw usageError(
      'TWO_ORIGINS',
      '--from and --to-current each say what the HSMs are to hold; only one of them can',
      [
        '--from CLUSTER   without --to-current, to copy what is held there',
        '--to-current --store STORE   without --from, to give what the store keeps as CURRENT',
      ],
    )
  }
  if (from === undefined) {
    if (password.length === 0) return null
    throw usageError('PASSWORD_OF_NOBODY', '--password says what --from holds; with --to-current the store says it', [
      'leave --password out',
      '--from CLUSTER --password prompt   without --to-current',
    ])
  }
  if (isHsmId(from)) return from
  try {
    return parseClusterRef(from).clusterId
  } catch {
    throw usageError('BAD_ORIGIN', `--from "${from}" names neither an HSM nor a cluster`, [
      '--from hsm-abcdefghijk',
      '--from eu-west-1/cluster-abcdefghijk',
      'lockstep clusters list --json',
    ])
  }
}

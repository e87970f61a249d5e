import { Flags } from '@oclif/core'
import { errorOf } from '../../cli/advice/advise.js'
import { formatNotice } from '../../cli/catalog/catalog.js'
import { formatCommand } from '../../cli/command-line.js'
import { EXIT } from '../../cli/exit-codes.js'
import { FamilyCommand } from '../../cli/family-command.js'
import * as shared from '../../cli/flags.js'
import { leaveOnInterrupt } from '../../cli/interrupts.js'
import { noteWorkDone } from '../../cli/terminal/output.js'
import { tryOrNull } from '../../common/errors.js'
import { formatMinute } from '../../common/text.js'
import type { SettingsText } from '../../family/settings.js'
import * as parse from '../../family/values.js'
import type { AdminPassword } from '../../rotation/admins/history.js'
import { type Credentials, copyPassword, parseDestination } from '../../store/copy-password.js'

export default class StoreGet extends FamilyCommand {
  static override summary = 'Copy a password from the store to a file or a command.'
  static override description =
    "It's never printed. A file gets mode 0600 and no newline; a command gets it on stdin."
  static exitCodes = { 0: 'copied', 3: 'not copied' }
  static override examples = [
    'lockstep store get payments --to file:app-password',
    'lockstep store get payments --to command:./start-app',
    'lockstep store get payments --cluster cluster-bbbbbbbbbbb --to file:old-password',
  ]
  static override args = shared.familyArg
  static override flags = {
    user: shared.listFlag({ summary: 'User whose password you need', helpValue: 'CU:NAME' }),
    ...shared.alternateFlag,
    ...shared.storeFlags,
    to: Flags.custom<string, shared.Readable>()({
      summary: 'Where to copy the password',
      helpValue: 'file:PATH|command:CMD',
      isReadable: (text) => /^(file|command):/.test(text),
    }),
    label: Flags.option({
      summary: 'Which password to copy',
      options: ['pending', 'current', 'previous'] as const,
      default: 'current' as const,
    })(),
    cluster: Flags.string({
      summary: 'Copy the password that this cluster has, also if it is behind',
      helpValue: 'CLUSTER',
      exclusive: ['label'],
    }),
    candidate: Flags.integer({
      summary: 'If the cluster may have several, which one (default: 1)',
      helpValue: 'N',
      min: 1,
      max: 999,
      dependsOn: ['cluster'],
    }),
    admin: Flags.boolean({ summary: "Copy the admin's password", exclusive: ['label', 'cluster'] }),
    at: Flags.custom<string, shared.Readable>()({
      summary: 'With --admin: the password of that time, in UTC',
      helpValue: 'DATE',
      dependsOn: ['admin'],
      isReadable: (text) => tryOrNull(() => parse.date(text)) !== null,
    }),
    'admin-store': shared.adminStoreFlags['admin-store'],
    force: Flags.boolean({ summary: 'Replace an existing file' }),
    ...shared.awsFlags,
    ...shared.fileFlag,
  }

  /** Here, `--admin` is a switch and no setting. */
  protected override get givenText(): SettingsText {
    return { ...super.givenText, admin: undefined }
  }

  /** A backup that was made during a rotation may already have the next password. */
  #noteEnd({ until }: AdminPassword): void {
    if (until === null) return
    this.note(
      `It was current until ${formatMinute(until)}. If the cluster refuses it, copy the next:`,
    )
    this.note(`  ${formatCommand(this.line, 'store get', { at: until, force: true })}`)
  }

  async run() {
    const { args, flags } = await this.parse(StoreGet)
    const family = await this.open(args.family)
    const needed = { ...flags, store: flags.admin || family.settings.store }
    this.requireFlags(needed, 'store', 'to')
    const { to, force, label, candidate = 1 } = needed
    const destination = parseDestination(to)
    // With --alternate, --user names the secret, not the password.
    const owner = flags.alternate ? undefined : this.overrides.users?.[0]
    const copy = async (credentials: Credentials, what: string) => {
      leaveOnInterrupt(() => {
        this.logError(errorOf({ code: 'INTERRUPTED', reason: 'copying' }, this.line))
        process.exit(EXIT.interrupted)
      })
      const warning = await copyPassword(credentials, destination, force)
      noteWorkDone()
      if (!this.jsonEnabled()) this.note(`Copied ${what} to ${to}`)
      if (warning !== null) this.note(formatNotice(warning, this.line))
    }

    if (flags.admin) {
      const at = flags.at === undefined ? undefined : parse.date(flags.at)
      const found = await family.readAdminPassword({ owner, at })
      const { user, since, until } = found
      await copy(found, `${until === null ? 'the current' : 'an earlier'} password of ${user}`)
      this.#noteEnd(found)
      if (found.isBeingReplaced)
        this.note(
          "A change of this admin isn't finished, so HSMs may refuse it. Use the other one.",
        )
      return { user, since, until, to }
    }

    if (flags.cluster === undefined) {
      const found = await family.readPassword({ owner, label })
      const { user, versionId, rotationId } = found
      await copy(found, `the ${label} password of ${user}`)
      if (found.isBeingReplaced) {
        this.note(
          'A rotation is in progress. HSMs that it has changed accept only the pending password.',
        )
      }
      return { user, label, versionId, rotationId, to }
    }

    const { clusterId } = parse.cluster(flags.cluster, { setting: 'cluster' })
    const found = await family.readClusterPassword({ owner, clusterId, candidate })
    const { user, candidates, isCurrent } = found
    await copy(found, `the password of ${user} on ${clusterId}`)
    if (!isCurrent) this.note("It isn't the store's current password.")
    if (candidate < candidates) {
      const next = { candidate: String(candidate + 1), force: true }
      this.note(
        `The cluster may have any of ${candidates} passwords. If it refuses this one, copy the next:`,
      )
      this.note(`  ${formatCommand(this.line, 'store get', next)}`)
    }
    return { user, clusterId, candidate, candidates, isCurrent, to }
  }
}

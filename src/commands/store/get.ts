import { formatCommand } from '../../cli/advice/command-line.js'
import { BaseCommand } from '../../cli/base-command.js'
import { formatNotice } from '../../cli/catalog/catalog.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { openStore } from '../../cli/inputs/open-store.js'
import { clusterTextsOf, rotationFilterOf } from '../../cli/inputs/rotation-filter.js'
import { flagsOf, requireFlags } from '../../cli/options/flags.js'
import { parseClusterRef } from '../../cli/options/values.js'
import { usageError } from '../../common/errors.js'
import { noteWorkDone } from '../../host/terminal/output.js'
import { findClusterPassword } from '../../rotation/passwords/cluster-passwords.js'
import {
  type Credentials,
  copyPassword,
  findPassword,
  onlyUser,
  parseDestination,
} from '../../store/copy-password.js'
import { findSharedSecret } from '../../store/shared-secret.js'

export default class StoreGet extends BaseCommand {
  static override summary = 'Copy a password from the store to a file or a command.'
  static override description =
    "It's never printed. A file gets mode 0600 and no newline; a command gets it on stdin."
  static exitCodes = { 0: 'copied', 3: 'not copied' }
  static override examples = [
    'lockstep store get payments --to file:app-password',
    'lockstep store get payments --to command:./start-app',
    'lockstep store get payments --cluster cluster-bbbbbbbbbbb --to file:old-password',
  ]
  static override args = familyArg
  static override flags = flagsOf('store get')

  async run(): Promise<object> {
    const { args, flags } = await this.parse(StoreGet)
    requireFlags(flags, 'store', 'to')
    const { label, to } = flags
    parseDestination(to)
    if (flags.cluster === undefined ? flags.candidate !== undefined : 'label' in this.typed) {
      const message =
        flags.cluster === undefined
          ? '--candidate needs --cluster'
          : "--label can't be used with --cluster"
      throw usageError('USAGE', message)
    }
    const clusters = clusterTextsOf(this.family ?? {}).map(parseClusterRef)
    // In a family whose users alternate, its first user names the secret, and --user can't name
    // another.
    const typedUser = flags.alternate && this.family !== null ? undefined : flags.user
    const { users } = rotationFilterOf({ user: typedUser ?? this.family?.['user'] })
    const store = await openStore(flags, {
      family: args.family ?? null,
      users: users.length > 0 && !flags.alternate ? [onlyUser(users)] : users,
      mayCreate: false,
      note: (text) => this.note(text),
    })
    const shared =
      users.length === 0 ? null : await findSharedSecret(store, users.slice(0, 1), users)
    const secret = shared?.user ?? users[0] ?? onlyUser(await store.users())
    // With a typed --alternate, --user names the secret, not the password.
    const [wanted] =
      'alternate' in this.typed ? [] : rotationFilterOf({ user: this.typed['user'] }).users
    if (flags.cluster !== undefined) {
      const { clusterId } = parseClusterRef(flags.cluster)
      const candidate = flags.candidate ?? 1
      const found = await findClusterPassword(store, { secret, wanted, clusterId, candidate })
      const { user, candidates, isCurrent } = found
      await this.#copy(found, `the password of ${user} on ${clusterId}`, flags)
      if (!isCurrent) this.note("It isn't the store's current password.")
      if (candidate < candidates) {
        const next = formatCommand(this.line, 'store get', {
          candidate: String(candidate + 1),
          force: true,
        })
        this.note(
          `The cluster may have any of ${candidates} passwords. If it refuses this one, copy the next:\n  ${next}`,
        )
      }
      return { user, clusterId, candidate, candidates, isCurrent, to }
    }

    const found = await findPassword(store, { secret, wanted, label, clusters })
    const { user, versionId, rotationId, isBeingReplaced } = found
    await this.#copy(found, `the ${label} password of ${user}`, flags)
    if (isBeingReplaced)
      this.note(
        'A rotation is in progress. HSMs that it has changed accept only the pending password.',
      )
    return { user, label, versionId, rotationId, to }
  }

  async #copy(
    credentials: Credentials,
    what: string,
    { to, force }: { to: string; force: boolean },
  ): Promise<void> {
    const warning = await copyPassword(credentials, parseDestination(to), force)
    noteWorkDone()
    if (!this.jsonEnabled()) this.note(`Copied ${what} to ${to}`)
    if (warning !== null) this.note(formatNotice(warning, this.line))
  }
}

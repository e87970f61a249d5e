import { BaseCommand } from '../../cli/base-command.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { exitCodes } from '../../cli/help/exit-codes.js'
import { openStore } from '../../cli/inputs/open-store.js'
import { flagsOf } from '../../cli/options/flags.js'
import { requireFlag } from '../../cli/options/required.js'
import { parseClusterRef } from '../../cli/options/values.js'
import { refusal } from '../../common/errors.js'
import { parseUserRef, userKey } from '../../common/hsm-user.js'
import { noteWorkDone } from '../../host/terminal/output.js'
import { copyPassword, parseDestination } from '../../store/copy-password.js'

export default class StoreGet extends BaseCommand {
  static override summary = 'Copy a password from the store to a file or a command.'
  static override description =
    `The password is never printed. A file gets mode 0600 and no newline; a command gets the password on stdin.

${exitCodes({ 0: 'copied', 2: 'a flag is wrong', 3: "the store doesn't have the password, or copying failed" })}`
  static override usage = ['--store STORE [--user CU:NAME] [--label LABEL] --to file:PATH|command:CMD']
  static override examples = [
    '<%= config.bin %> <%= command.id %> payments --to file:app-password',
    "<%= config.bin %> <%= command.id %> --store secretsmanager:hsm/payments --label pending --to 'command:vault kv put secret/hsm password=-'",
  ]
  static override args = familyArg
  static override flags = flagsOf('store get')

  async run(): Promise<object> {
    const { args, flags } = await this.parse(StoreGet)
    const { label } = flags
    const to = requireFlag(flags.to, '--to', '--to file:PATH')
    const destination = parseDestination(to)
    const named = flags.user === undefined ? [] : [userKey(parseUserRef(flags.user))]
    const clusters = [this.family?.['source'] ?? [], this.family?.['destination'] ?? []]
      .flat()
      .map((text) => parseClusterRef(String(text)))
    const store = await openStore(flags, {
      family: args.family ?? null,
      users: named,
      region: clusters[0]?.region ?? undefined,
      mayCreate: false,
      note: (text) => this.note(text),
    })
    const users = named.length > 0 || this.family !== null ? named : await store.users()
    const user = requireFlag(users.length === 1 ? users[0] : undefined, '--user', `--user ${users[0] ?? 'CU:NAME'}`)

    const { [label]: version, pending } = await store.read(user)
    if (!version?.password) {
      throw refusal('NOT_IN_STORE', `${store.description} has no ${label} password of ${user}`, [
        'Check --store, --user and --label.',
      ])
    }
    const isOfFamily = clusters.some(({ clusterId }) => version.clusters.includes(clusterId))
    if (clusters.length > 0 && version.clusters.length > 0 && !isOfFamily) {
      throw refusal('NOT_IN_STORE', `the password of ${user} in ${store.description} is for other clusters`, [
        `It's for ${version.clusters.join(', ')}. Check --store.`,
      ])
    }
    await copyPassword(version.password, destination, flags.force)
    noteWorkDone()
    if (!this.jsonEnabled()) this.note(`Copied the ${label} password of ${user} to ${to}`)
    if (pending?.password && !pending.password.equals(version.password)) {
      this.note('A rotation is in progress. HSMs that it has changed accept only the pending password.')
    }
    return { user, label, versionId: version.versionId, rotationId: version.rotationId, to }
  }
}

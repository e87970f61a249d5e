import { noteWorkDone } from '../../adapters/terminal/output.js'
import { exitCodes } from '../../cli/exit-codes.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { flagsOf, singleFlagsOf } from '../../cli/options/flags.js'
import { requireFlag } from '../../cli/options/required.js'
import { parseClusterRef } from '../../cli/options/values.js'
import { RotationCommand } from '../../cli/rotation-command.js'
import { clustersOf } from '../../cli/which-rotation.js'
import { type CredentialStage, type CredentialStore, keptIn } from '../../domain/credential-store.js'
import { differentFor } from '../../domain/credential-versions.js'
import { refusal } from '../../domain/errors.js'
import { parseHandOverForm } from '../../domain/hand-over-form.js'
import { type UserKey, userKey } from '../../domain/hsm-user.js'
import { parseUserRef } from '../../domain/hsm-user-text.js'
import type { RotationId } from '../../domain/ids.js'

interface HandedOver {
  readonly user: UserKey
  readonly stage: CredentialStage
  /** The rotation that gave it; null for credentials that were proved before any. */
  readonly rotationId: RotationId | null
  readonly to: string
}

const STAGES: readonly CredentialStage[] = ['pending', 'current', 'previous']

export default class StoreGet extends RotationCommand {
  static override summary = 'Hand one credential out of the store to a file or a command.'
  static override description =
    `Never to the screen. A file gets mode 0600 and holds the credential alone, without a line end; a command gets it on
its standard input. PENDING is what a rotation is giving out, CURRENT is in force, PREVIOUS was in force before. Where clusters
were rotated by themselves, a user may have several: --cluster says which.

${exitCodes({
  0: 'handed over',
  2: 'a flag is wrong',
  3: 'there is no such store, it does not hold the credential, or that could not be handed over',
})}`
  static override usage = ['--store STORE --user CU:NAME --stage pending|current|previous --to file:PATH|command:CMD']
  static override examples = [
    '<%= config.bin %> <%= command.id %> payments --stage current --to file:password',
    '<%= config.bin %> <%= command.id %> --store secretsmanager:hsm/payments --user CU:app_crypto --stage current --to file:/run/app/hsm-password',
    "<%= config.bin %> <%= command.id %> --store file:credentials.age --store-passphrase prompt --user CU:app_crypto --stage pending --to 'command:vault kv put secret/hsm password=-'",
  ]
  static override args = familyArg
  static override flags = { ...singleFlagsOf('user'), ...flagsOf('STORE', 'file', 'stage', 'cluster', 'to', 'force') }

  async run(): Promise<HandedOver> {
    const { flags } = await this.parse(StoreGet)
    const user = parseUserRef(requireFlag(flags.user, '--user', '--user CU:app_crypto'))
    const stage = requireFlag(flags.stage, '--stage', '--stage current')
    const to = requireFlag(flags.to, '--to', '--to file:PATH')
    const form = parseHandOverForm(to)
    const store = await this.openStore(flags, await this.wiring.secrets(), { write: false })
    const version = await store.read(stage)
    const ofFamily = this.family === null ? undefined : clustersOf(this.family)
    const clusterIds = flags.cluster === undefined ? ofFamily : [parseClusterRef(flags.cluster).clusterId]
    const [found, ...others] = differentFor(keptIn(version), userKey(user), clusterIds)
    if (found === undefined) {
      if (await isEmpty(store)) {
        throw refusal('NOT_IN_STORE', `${store.description} is there, and holds no credential of anybody yet`, [
          'check --store: a rotation keeps the first ones there',
        ])
      }
      const known = [...(version?.users.keys() ?? [])]
      const where = clusterIds === undefined ? '' : ` for ${clusterIds.join()}`
      const elsewhere = differentFor(keptIn(version), userKey(user)).flatMap(({ source }) => source.clusters)
      throw refusal('NOT_IN_STORE', `${store.description} holds no ${stage} credential of ${userKey(user)}${where}`, [
        elsewhere.length > 0
          ? `it holds one for ${[...new Set(elsewhere)].join(', ')}`
          : known.length === 0
            ? `it holds no ${stage} credential at all`
            : `it holds those of ${known.join(', ')}`,
      ])
    }
    if (others.length > 0) {
      throw refusal(
        'SEVERAL_CREDENTIALS',
        `${store.description} holds different ${stage} credentials of ${userKey(user)} for different clusters`,
        [found, ...others].map(
          ({ source }) => `--cluster ${source.clusters.join(' or ')}   of ${source.rotationId ?? source.startedAt}`,
        ),
      )
    }
    const newer = stage === 'pending' ? null : await store.read('pending')
    if (newer?.rotationId != null && differentFor(keptIn(newer), userKey(user), clusterIds).length > 0) {
      this.note(
        `${newer.rotationId} is giving ${userKey(user)} a newer password, which is --stage pending: HSMs that have it refuse this one. Which those are: lockstep rotate status --rotation ${newer.rotationId}`,
      )
    }
    await this.wiring.handOver(form, found.secret, flags.force)
    noteWorkDone()
    if (!this.jsonEnabled()) this.note(`the ${stage} credential of ${userKey(user)} was handed to ${to}`)
    return { user: userKey(user), stage, rotationId: found.source.rotationId, to }
  }
}

const isEmpty = async (store: CredentialStore): Promise<boolean> => {
  for (const stage of STAGES) if ((await store.read(stage))?.users.size) return false
  return true
}

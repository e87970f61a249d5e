import { exitCodes } from '../../cli/exit-codes.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { listedHsms } from '../../cli/listed-hsms.js'
import { flagsOf } from '../../cli/options/flags.js'
import { RotationCommand } from '../../cli/rotation-command.js'
import { MAX_SESSIONS } from '../../domain/hsm-console.js'
import type { HsmUser } from '../../domain/hsm-user.js'
import type { HsmId, ServerId } from '../../domain/ids.js'
import { readAllUsers } from '../../use-cases/rotation/survey/read-users.js'

interface UsersDocument {
  readonly servers: readonly {
    readonly serverId: ServerId
    readonly hsmId: HsmId
    readonly users: readonly HsmUser[]
  }[]
}

export default class UsersList extends RotationCommand {
  static override summary = 'Show the users of every HSM side by side.'
  static override description =
    `Asks every HSM of the clusters for its users. No login. A listing shows no password: two HSMs that hold
different ones look the same.

${exitCodes({ 0: 'every HSM answered', 2: 'a flag is wrong', 3: 'an HSM cannot be reached, or is another one' })}`
  static override usage = ['--source CLUSTER --destination CLUSTER...']
  static override examples = [
    '<%= config.bin %> <%= command.id %> payments',
    '<%= config.bin %> <%= command.id %> --source us-east-1/cluster-aaaaaaaaaaa',
  ]
  static override args = familyArg
  static override flags = flagsOf('CLUSTERS', 'AWS', 'file', 'silence-timeout')

  async run(): Promise<UsersDocument> {
    const { args, flags } = await this.parse(UsersList)
    const config = await listedHsms(flags, args.family, this.wiring, (text) => this.note(text))
    const { roster } = config
    const matrix = await readAllUsers(await this.console(flags, config, roster), roster, MAX_SESSIONS)
    if (!this.jsonEnabled()) {
      const { renderUsers } = await import('../../cli/views/users.js')
      this.log(renderUsers(config, matrix))
    }
    return {
      servers: roster.map(({ serverId, hsmId }) => ({ serverId, hsmId, users: matrix.get(hsmId) ?? [] })),
    }
  }
}

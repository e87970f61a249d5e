import { type HsmUserRef, normalizeUserType } from '../../core/model/hsm-user.js'
import type { UtilityName } from '../../core/model/utility.js'
import { ExternalCommand } from '../../core/steps/command.js'
import { shellQuote } from '../../core/text/format.js'

/**
 * How the two utilities differ. To learn what a utility can do, code outside `hsm/` and
 * `config-generation/` reads these fields instead of comparing its name.
 */
interface Capabilities {
  /** The utility's name in a sentence. */
  readonly title: string
  /**
   * What one command reaches. A successful login proves that the whole target accepts the password
   * only if the target is a single HSM.
   */
  readonly target: 'HSM' | 'cluster'
  /** Whether its sessions have `keys`, to list, copy and share them. */
  readonly listsKeys: boolean
  /** Whether its client config can say which cluster an address belongs to. */
  readonly configHasClusterIds: boolean
  /** Whether people name HSMs by their position in the client config. */
  readonly hasServerIds: boolean
  /**
   * Whether copying a user replaces the password of an existing user, so that a rotation can copy
   * instead of setting the password. Such a copy finds the user by its ID. If false, a copy is only
   * known to create a missing user.
   */
  readonly copyReplacesPassword: boolean
  /**
   * Whether a quorum can approve a copy. For CMU, that is assumed, since AWS doesn't document it.
   * `users sync` tries it, and so does a change for a lost user, but a rotation doesn't rely on it.
   */
  readonly copyTakesApproval: boolean
  /** The names of AWS's commands, for plans and remedies. */
  readonly commands: Readonly<Record<'setPassword' | 'copyUser', string>>
  /**
   * Returns the start of a sentence that tells a person how to log in as an admin on one target.
   */
  manualLogin(targetId: string): string
  /** Builds the utility's own command, for a change to one target that a person must make. */
  manualCommand(action: ManualAction, user: HsmUserRef, targetId: string): ExternalCommand
}

/** What a person may have to do to a user with AWS's utility. */
export type ManualAction = 'create' | 'change-password'

const CAPABILITIES: Record<UtilityName, Capabilities> = {
  cmu: {
    title: 'CMU',
    target: 'HSM',
    listsKeys: false,
    configHasClusterIds: false,
    hasServerIds: true,
    copyReplacesPassword: true,
    copyTakesApproval: true,
    commands: {
      setPassword: 'changePswd',
      copyUser: 'syncUser',
    },
    manualLogin: () =>
      'In CMU, enter "server" with the number of that HSM, "loginHSM CO NAME -hpswd"',
    manualCommand(action, { type, name }) {
      const userArgs = `${normalizeUserType(type)} ${shellQuote(name)}`
      return ExternalCommand.of(
        action === 'create' ? 'createUser' : 'changePswd',
        userArgs,
        '-hpswd',
      )
    },
  },
  'cloudhsm-cli': {
    title: 'CloudHSM CLI',
    target: 'cluster',
    listsKeys: true,
    configHasClusterIds: true,
    hasServerIds: false,
    copyReplacesPassword: false,
    copyTakesApproval: false,
    commands: {
      setPassword: 'user change-password',
      copyUser: 'user replicate',
    },
    manualLogin: (targetId) =>
      `In CloudHSM CLI, enter "login --username NAME --role admin --cluster-id ${targetId}"`,
    manualCommand(action, { type, name }, targetId) {
      const userArgs = `--username ${shellQuote(name)} --role ${type === 'CU' ? 'crypto-user' : 'admin'}`
      return ExternalCommand.of(`user ${action} ${userArgs} --cluster-id ${targetId}`)
    },
  },
}

/** Returns what a utility can do, without starting it. */
export function capabilitiesOf(utility: UtilityName): Capabilities {
  return CAPABILITIES[utility]
}

// Translates a command of cloudhsm_mgmt_util (CMU) that was typed after "lockstep". Its arguments
// may include a password, so only IDs are ever repeated.

import { LockstepCommand } from '../../core/steps/command.js'
import type { Step } from '../../core/steps/step.js'

/** Matches a user's or a server's ID, which is too short to be an HSM password. */
const ID = /^\d{1,4}$/

/** Returns the step with lockstep's form of a CMU command, or null if it can't translate it. */
export function translateCmuCommand([name = '', ...args]: readonly string[]): Step | null {
  switch (name.toLowerCase()) {
    case 'syncuser':
      return translateSyncUser(args)
    case 'changepswd':
      return translateWithPassword('users set-password', args)
    case 'loginhsm':
      return translateWithPassword('users verify', args)
    default:
      return null
  }
}

/**
 * Translates `syncUser USER_ID SERVER_ID`. CMU copies from the server that was chosen before, which
 * is server 0 in AWS's procedure. No other source is guessed, since the wrong one would spread an
 * outdated password.
 */
function translateSyncUser([user = '', to = '']: readonly string[]): Step | null {
  if (!ID.test(user) || !ID.test(to)) return null
  if (Number(to) === 0)
    return {
      instruction: 'Replace SERVER with the ID of the server to copy from:',
      command: new LockstepCommand('users sync', { user, from: 'SERVER', to }),
    }
  return {
    instruction: `If server 0 has the right password, copy user ${user} from there to server ${to}:`,
    command: new LockstepCommand('users sync', { user, from: '0', to }),
  }
}

/**
 * Translates a command that takes `TYPE NAME PASSWORD`. It doesn't repeat the name, which would be
 * the password if an argument is missing or misplaced.
 */
function translateWithPassword(
  command: 'users set-password' | 'users verify',
  [type = '']: readonly string[],
): Step | null {
  if (!/^(CU|CO|PCO)$/i.test(type)) return null
  return {
    instruction: "Put the user's name into this command, which asks for the password:",
    command: new LockstepCommand(command, {
      user: type.toUpperCase() === 'CU' ? 'NAME' : 'CO:NAME',
    }),
  }
}

// Hints for a person who has to tell lockstep which password is right.
import type { CommandLine, Hint } from '../../common/errors.js'
import type { HsmUserRef } from '../../common/hsm-user.js'
import { Skip } from '../../common/skip.js'
import type { OpenFamily } from '../../family/family.js'
import { includedRegions } from '../../family/skip.js'
import { type History, wantedGeneration } from '../../state/history.js'
import { loginFor, loginsOf } from '../slots.js'

/**
 * Returns hints for a secret with a password that lockstep didn't set. The person can either keep
 * that password, or restore the password that lockstep last chose.
 * @param user the user that the secret names
 */
export function choiceOfPasswordHints(
  family: OpenFamily,
  user: HsmUserRef,
  history: History,
  skip = Skip.NOTHING,
): Hint[] {
  const { settings } = family
  function repair({ name }: HsmUserRef, source: string): CommandLine {
    const flag = `--current-password ${settings.users.length > 1 ? `${name}=` : ''}${source}`
    return family.repairCommand(skip, flag)
  }

  const keep = [
    'If you have changed the password on purpose, type it, and lockstep sets it everywhere:',
    repair(user, 'prompt'),
  ]
  const wanted = wantedGeneration(history)
  const own = loginFor(settings.alternate ? settings.users : [user], loginsOf(settings, wanted))
  if (wanted === undefined || own === undefined) return keep
  const flags = [`--generation ${wanted.id}`]
  if (settings.users.length > 1) flags.push(`--user ${own.user.name}`)
  if (skip.names.length > 0) flags.push(`--region ${includedRegions(settings, skip)[0]}`)
  return [
    ...keep,
    "If a tool has overwritten the secret by mistake, put lockstep's password back, and delete the file afterward:",
    family.commandLine('password get', ...flags, '--to file:app-password'),
    repair(own.user, 'file:app-password'),
  ]
}

/**
 * Returns hints for a password that every HSM refuses. A repair can't take over such a password, so
 * the hints suggest a rotation.
 */
export function overwriteHints(family: OpenFamily, user: HsmUserRef, skip = Skip.NOTHING): Hint[] {
  const { alternate, users } = family.settings
  const noCurrent = 'If lockstep asks for the current password, just press Enter:'
  if (alternate) {
    const rotation = family.commandLine('rotate start', ...skip.flags)
    return [
      `If you can't find a password that works, rotate, and give the applications the new one. ${noCurrent}`,
      rotation,
    ]
  }
  // A rotation refuses a password that is in use, so any other user gets a generated one.
  const others = users.length > 1 ? ' The other users get generated passwords.' : ''
  const source = users.length > 1 ? `${user.name}=prompt` : 'prompt'
  return [
    `If you're sure of the password, set it as the new one, which also unlocks the user.${others} ${noCurrent}`,
    family.commandLine('rotate start', `--new-password ${source}`, ...skip.flags),
  ]
}

/**
 * Returns hints for a user whose password lockstep doesn't know: type the password, or set a new
 * one.
 */
export function adoptionHints(family: OpenFamily, user: HsmUserRef): Hint[] {
  return [
    'If you know the password, type it, and lockstep sets it on every HSM:',
    family.commandLine('repair', '--current-password', `${user.name}=prompt`),
    "If you don't, set a new password:",
    family.commandLine('rotate start'),
  ]
}

/**
 * Builds the `--current-password` flag that prompts for a family's passwords. With `alternate`, the
 * flag must say which of the two users it means.
 */
export function promptFlag({ settings }: OpenFamily, { name }: HsmUserRef): string {
  return `--current-password ${settings.alternate ? `${name}=` : ''}prompt`
}

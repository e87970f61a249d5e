import UsersSetPassword from './set-password.js'

/** Runs `lockstep users unlock`, which is `users set-password` for the HSMs that lock the user. */
export default class UsersUnlock extends UsersSetPassword {
  static override summary = 'Unlock a user, by setting its password again.'
  static override description =
    'It works like users set-password, but without --to it changes only the HSMs that list the user as locked. Give the password that your applications use.'
  static override examples = ['lockstep users unlock --user app_batch']
  // oclif's help would miss these two, which this class inherits through several others.
  static override enableJsonFlag = true
  static override baseFlags = UsersSetPassword.baseFlags

  protected override readonly unlocks = true
}

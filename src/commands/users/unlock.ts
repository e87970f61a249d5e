import UsersSetPassword from './set-password.js'

export default class UsersUnlock extends UsersSetPassword {
  static override summary = 'Unlock a user, by setting its password again.'
  static override examples = ['lockstep users unlock --user app_batch']
}

import { Flags } from '@oclif/core'
import { FamilyCommand } from '../../cli/family-command.js'
import { familyArg, regionFlag, settingsFlags, timeFlag } from '../../cli/flags.js'
import { Headline } from '../../cli/render/blocks.js'
import { formatUser } from '../../core/model/hsm-user.js'
import {
  deliverPassword,
  getPassword,
  type PasswordSink,
  parsePasswordSink,
} from '../../password-delivery/get-password.js'

/** Runs `lockstep password get`. In a hook, the family defaults to that of the hook's run. */
export default class PasswordGet extends FamilyCommand {
  static override summary = "Write a user's password to a file or a command."
  static override description =
    "You get the password that applications in one Region should use. It's never printed. In a hook, you get the password that is being set."
  static override examples = [
    'lockstep password get payments --to file:app-password',
    "lockstep password get payments --region eu-west-1 --to 'command:./store-password'",
    'lockstep password get payments --pin --to file:/etc/signer/pin',
    'lockstep password get payments --admin --at 2026-09-30T14:05Z --to file:old-admin',
  ]
  static override args = { family: familyArg }
  static override flags = {
    to: Flags.custom<PasswordSink>({ parse: async (text) => parsePasswordSink(text) })({
      summary: 'Deliver it here; a command also gets LOCKSTEP_USERNAME',
      helpValue: 'file:PATH|command:CMD',
      required: true,
    }),
    pin: Flags.boolean({ summary: 'Deliver USER:PASSWORD, the PIN that PKCS #11 takes' }),
    user: Flags.string({ summary: 'Choose this user, if there are several', helpValue: 'NAME' }),
    region: regionFlag({ summary: "Read this Region's state; by default the source's" }),
    generation: Flags.string({
      summary: 'Deliver the password with this ID, which status --json shows',
      helpValue: 'ID',
    }),
    admin: Flags.boolean({ summary: "Deliver the admin's password, from admin-state" }),
    at: timeFlag({
      summary: "With --admin, the password of a backup's time, e.g. 2026-09-30T14:05Z",
      dependsOn: ['admin'],
      exclusive: ['generation'],
    }),
    ...settingsFlags,
  }

  protected override readonly ignoresMisplacedSettings = true

  async run(): Promise<{ family: string; user: string; region: string; generation: string }> {
    const { args, flags } = await this.parse(PasswordGet)
    const family = await this.openFamily(args.family ?? process.env['LOCKSTEP_FAMILY'])
    const credential = await getPassword(family, flags)
    await deliverPassword(credential, flags, this.io.signal)

    const { region, generation } = credential
    const user = formatUser(credential.user)
    const to = flags.to.kind === 'file' ? flags.to.value : 'the command'
    this.print(
      new Headline(
        'ok',
        `Wrote the ${flags.pin ? 'PIN' : 'password'} of ${credential.user.name} in ${region} to ${to} (password ID ${generation})`,
      ),
    )
    return { family: family.settings.name, user, region, generation }
  }
}

import { Args } from '@oclif/core'
import { readRequest, signRequest } from '../approvals/approve.js'
import { codeOf, formatFacts } from '../approvals/signing-request.js'
import { BaseCommand } from '../cli/base-command.js'
import { exitCodes } from '../cli/help/exit-codes.js'
import { flagsOf } from '../cli/options/flags.js'
import { requireFlag } from '../cli/options/required.js'
import { confirm } from '../host/terminal/question.js'
import { parseSecretForm } from '../secrets/secret-form.js'
import { secretSource } from '../secrets/secret-source.js'

export default class Approve extends BaseCommand {
  static override summary = 'Sign a request for a quorum or MFA.'
  static override description = `Shows the signing request and asks before it signs. It needs no network.

${exitCodes({
  0: 'signed',
  2: "a flag is wrong, or DIR isn't a signing request",
  3: 'not signed: declined, modified, expired, or not for you',
})}`
  static override usage = ['DIR --as NAME --key FILE|command:CMD']
  static override examples = ['<%= config.bin %> <%= command.id %> . --as alice --key alice.key']
  static override args = { dir: Args.string({ description: 'Folder that contains REQUEST.txt', required: true }) }
  static override flags = flagsOf('approve')

  async run(): Promise<{ path: string; name: string; signature: string }> {
    const { args, flags } = await this.parse(Approve)
    const name = requireFlag(flags.as, '--as', '--as NAME')
    const key = requireFlag(flags.key, '--key', '--key FILE')
    const passphrase = parseSecretForm(flags['key-passphrase'], '--key-passphrase')
    const use = { flag: '--key-passphrase', what: `passphrase of the key of ${name}` }
    const request = await readRequest(args.dir, new Date())
    this.note(`${formatFacts(request)}\nCode     ${codeOf(request)}`)
    const signed = await signRequest(args.dir, request, {
      name,
      key,
      askPassphrase: () => secretSource().resolve(passphrase, use),
      confirm: async (question) => flags.yes || confirm(question),
    })
    this.log(`Signed as ${signed.name}: ${signed.signature}`)
    return { path: args.dir, ...signed }
  }
}

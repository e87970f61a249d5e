import { Args } from '@oclif/core'
import { readRequest, signRequest } from '../approvals/approve.js'
import { codeOf, describeEffect, formatFacts } from '../approvals/signing-request.js'
import { BaseCommand } from '../cli/base-command.js'
import { currentAws } from '../cli/inputs/aws.js'
import { flagsOf, requireFlags } from '../cli/options/flags.js'
import { confirm } from '../host/terminal/question.js'
import { marks, paint } from '../host/terminal/style.js'
import { parseSecretForm } from '../secrets/secret-form.js'
import { secretSource } from '../secrets/secret-source.js'

export default class Approve extends BaseCommand {
  static override summary = 'Sign a request for a quorum or MFA.'
  static override description =
    'Shows the signing request and asks before it signs. It needs no network.'
  static exitCodes = { 0: 'signed', 3: 'not signed' }
  static override examples = ['lockstep approve . --as alice --key alice.key']
  static override args = {
    dir: Args.string({
      description: 'Folder that contains REQUEST.txt',
      required: true,
      ignoreStdin: true,
    }),
  }
  static override flags = flagsOf('approve')

  async run(): Promise<{ path: string; name: string; signature: string }> {
    const { args, flags } = await this.parse(Approve)
    // Printed commands repeat the argument.
    this.line = { ...this.line, family: args.dir }
    requireFlags(flags, 'as', 'key')
    const { as: name, key } = flags
    const passphrase = parseSecretForm(flags['key-passphrase'], '--key-passphrase')
    const use = { flag: '--key-passphrase', what: `passphrase of the key of ${name}` }
    const request = await readRequest(args.dir, new Date())
    const code = paint('heading', codeOf(request))
    this.note(
      `${formatFacts(request)}\nCode     ${code}\n\n${describeEffect(request)}\n\nSign only if the operator's screen shows this code.`,
    )
    const signed = await signRequest(args.dir, request, {
      name,
      key,
      askPassphrase: () => secretSource(currentAws()).resolve(passphrase, use),
      confirm: async (signer) => flags.yes || confirm(`Sign it as ${signer}?`),
    })
    this.log(
      `${marks().ok} Signed as ${signed.name}. The operator needs this file:\n  ${signed.signature}`,
    )
    return { path: args.dir, ...signed }
  }
}

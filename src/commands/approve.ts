import { existsSync } from 'node:fs'
import { Args, Flags } from '@oclif/core'
import { readRequest, signRequest } from '../approvals/approve.js'
import { describeEffect, formatFacts, requestCodeOf } from '../approvals/signing-request.js'
import { FamilyCommand } from '../cli/family-command.js'
import { secretFlag, yesFlag } from '../cli/flags.js'
import { confirm } from '../cli/terminal/question.js'
import { marks, paint } from '../cli/terminal/style.js'

export default class Approve extends FamilyCommand {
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
  static override flags = {
    ...yesFlag,
    as: Flags.string({ summary: 'Your name, as the operator knows it', helpValue: 'NAME' }),
    key: Flags.string({
      summary: 'Your private key in PEM, or a command that signs a 32-byte digest',
      helpValue: 'FILE|command:CMD',
    }),
    'key-passphrase': secretFlag({ summary: 'Passphrase of the key file', default: 'prompt' }),
  }

  async run(): Promise<{ path: string; name: string; signature: string }> {
    const { args, flags } = await this.parse(Approve)
    // Printed commands repeat the argument, unless it may be a misplaced password.
    this.line = { ...this.line, family: existsSync(args.dir) ? args.dir : 'DIR' }
    this.requireFlags(flags, 'as', 'key')
    const { as: name, key } = flags
    const passphrase = this.readSecretFlag('key-passphrase', flags['key-passphrase'])
    const family = await this.open()
    const request = await readRequest(args.dir, new Date())
    const code = paint('heading', requestCodeOf(request))
    this.note(
      `${formatFacts(request)}\nCode     ${code}\n\n${describeEffect(request)}\n\nSign only if the operator's screen shows this code.`,
    )
    const signed = await signRequest(args.dir, request, {
      name,
      key,
      askPassphrase: () => family.readSecret(passphrase, { kind: 'key-passphrase', signer: name }),
      confirm: async (signer) => flags.yes || confirm(`Sign it as ${signer}?`),
    })
    this.log(
      `${marks().ok} Signed as ${signed.name}. The operator needs this file:\n  ${signed.signature}`,
    )
    return { path: args.dir, ...signed }
  }
}

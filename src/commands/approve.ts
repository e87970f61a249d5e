import { Args, Flags } from '@oclif/core'
import { BaseCommand } from '../cli/base-command.js'
import { Headline } from '../cli/render/blocks.js'
import { hasTerminal } from '../cli/terminal/prompts.js'
import { renderSigningRequest } from '../cli/views/signing-request.js'
import { LockstepError } from '../core/errors/errors.js'
import { approveRequests } from '../hsm/approvals/approve.js'
import type { SigningRequest } from '../hsm/approvals/request-files.js'

/** Runs `lockstep approve`, with which an approver signs the requests in a folder. */
export default class Approve extends BaseCommand {
  static override summary = "Sign requests for a quorum or an admin's MFA."
  static override description =
    'It asks before each signature, and needs no network or lockstep.yaml.'
  static override examples = ['lockstep approve requests --as alice --key alice.key']
  static override enableJsonFlag = false
  static override args = {
    folder: Args.string({ description: 'Folder with requests', required: true, ignoreStdin: true }),
  }
  static override flags = {
    as: Flags.string({ summary: 'Your name on the HSMs', helpValue: 'NAME', required: true }),
    key: Flags.string({ summary: 'Your private key, in PEM', helpValue: 'FILE', required: true }),
  }

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Approve)
    if (!hasTerminal())
      throw new LockstepError('USAGE', 'approve needs a terminal, since it asks before it signs')
    const approver = { name: flags.as, key: flags.key, confirm: this.#confirm.bind(this) }
    const signaturePaths = await approveRequests(args.folder, approver, this.io)
    if (signaturePaths.length === 0) this.cancel()
    for (const path of signaturePaths)
      this.print(new Headline('ok', `Signed, and wrote the signature to ${path}`))
  }

  #confirm(request: SigningRequest): Promise<boolean> {
    this.io.note(...renderSigningRequest(request))
    return this.io.askYesNo('Sign it?')
  }
}

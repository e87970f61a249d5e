import { Args } from '@oclif/core'
import { keepSignatures, readPacket } from '../adapters/signers/packet-files.js'
import { BaseCommand } from '../cli/base-command.js'
import { exitCodes, paragraph } from '../cli/exit-codes.js'
import { flagsOf } from '../cli/options/flags.js'
import { requireFlag } from '../cli/options/required.js'
import { aboutPacketInWords } from '../domain/signing/what-to-do.js'
import { nameOfAsked, signPacket } from '../use-cases/approve.js'

/** What was signed, and where the signature stands. */
interface Approved {
  readonly path: string
  readonly name: string
  readonly signature: string
}

export default class Approve extends BaseCommand {
  static override summary = 'Sign a packet that a quorum or MFA requires.'
  static override description = `${paragraph(
    'Shows what it is, asks, signs, and checks its own signature. It speaks to no HSM and to no network, so that it may be',
    'done on a machine that has neither. A packet is a folder with WHAT.txt in it.',
  )}

${exitCodes({
  0: 'signed',
  2: 'a flag is wrong, or there is nothing to sign',
  3: 'declined, or it was changed, is over, or is not for you; nothing was signed',
})}`
  static override usage = ['DIR --as NAME --key FILE|command:CMD']
  static override examples = [
    '<%= config.bin %> <%= command.id %> /media/stick/r-20260301-031500-k7q2/001-cluster-aaaaaaaaaaa-change-password --as alice --key alice.key',
  ]
  static override args = {
    dir: Args.string({
      description: 'Folder of a packet.',
      required: true,
    }),
  }
  static override flags = flagsOf('SIGNER', 'yes')

  async run(): Promise<Approved> {
    const { args, flags } = await this.parse(Approve)
    const as = requireFlag(flags.as, '--as', '--as NAME, as the operator knows you')
    const keySource = requireFlag(flags.key, '--key', '--key FILE')
    // Show the request before the key's passphrase is prompted for.
    const packet = await readPacket(args.dir)
    this.note(aboutPacketInWords(packet))
    const name = nameOfAsked(packet, as, new Date())
    const key = await this.wiring.signingKey(keySource, as, flags['key-passphrase'])
    const signatures = await signPacket(packet, { name, key, operator: await this.wiring.operator(flags.yes) })
    const signature = await keepSignatures(args.dir, name, signatures)
    this.log(`signed as ${name}: ${signature}`)
    return { path: args.dir, name, signature }
  }
}

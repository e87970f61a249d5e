import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Args } from '@oclif/core'
import { BaseCommand } from '../cli/base-command.js'
import { exitCodes } from '../cli/help/exit-codes.js'
import { flagsOf } from '../cli/options/flags.js'

const SHELLS = ['bash', 'zsh', 'fish']

export default class Completion extends BaseCommand {
  static override summary = 'Print what makes a shell complete commands, flags and their values.'
  static override description =
    `The shell reads it when it starts. It asks lockstep at each Tab, and so needs no renewal
after an update.

${exitCodes({ 0: 'printed', 2: 'no such shell' })}`
  static override examples = [
    'source <(lockstep completion bash)',
    'echo "source <(lockstep completion bash)" >> ~/.bashrc',
    'echo "source <(lockstep completion zsh)" >> ~/.zshrc',
    'lockstep completion fish > ~/.config/fish/completions/lockstep.fish',
  ]
  static override args = {
    shell: Args.string({ description: 'bash, zsh or fish.', options: SHELLS, required: true }),
  }
  static override flags = flagsOf('completion')

  async run(): Promise<{ readonly script: string }> {
    const { args } = await this.parse(Completion)
    const script = await readFile(join(this.config.root, 'completions', `lockstep.${args.shell}`), 'utf8')
    if (!this.jsonEnabled()) process.stdout.write(script)
    return { script }
  }
}

import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Args } from '@oclif/core'
import { BaseCommand } from '../cli/base-command.js'
import { flagsOf } from '../cli/options/flags.js'

const SHELLS = ['bash', 'zsh', 'fish']

export default class Completion extends BaseCommand {
  static override summary = "Print the script for your shell's Tab completion."
  static override description =
    "Load it in your shell's startup file. It needs no update when lockstep has one."
  static exitCodes = { 0: 'printed' }
  static override examples = [
    'source <(lockstep completion bash)',
    'lockstep completion fish | source',
  ]
  static override args = {
    shell: Args.string({ description: 'bash, zsh or fish', options: SHELLS, required: true }),
  }
  static override flags = flagsOf('completion')

  async run(): Promise<{ readonly script: string }> {
    const { args } = await this.parse(Completion)
    const script = await readFile(
      join(this.config.root, 'completions', `lockstep.${args.shell}`),
      'utf8',
    )
    if (!this.jsonEnabled()) process.stdout.write(script)
    return { script }
  }
}

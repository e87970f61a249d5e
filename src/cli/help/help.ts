import { type Command, HelpBase } from '@oclif/core'
import { fail } from '../fail.js'
import { USUAL_WIDTH, widthOf } from '../terminal/style.js'
import { formatFor, wrap } from '../terminal/wrap.js'
import { unknownCommand } from '../unknown-command.js'
import { commandPage } from './command-page.js'
import { rows } from './rows.js'

const OVERVIEW = `Change the password of AWS CloudHSM users on every HSM of cloned clusters,
and know whether each Region would work.

START HERE
  lockstep clusters list            Find your clusters and their clones
  lockstep families init            Write lockstep.yaml from them
  lockstep doctor FAMILY            See whether this host has what it needs

THE THREE JOBS
  lockstep rotate start FAMILY      Change the password
  lockstep check FAMILY             See whether each Region would work now
  lockstep config generate FAMILY   Merged client config of cloned clusters

WHEN SOMETHING IS WRONG
  lockstep rotate status            See how far a rotation got
  lockstep rotate resume FAMILY     Continue it
  lockstep rotate rollback FAMILY   Restore the old password instead
  lockstep repair FAMILY            Set the current password on every HSM
  lockstep users sync FAMILY        Run syncUser or user replicate for a user`

/** Shows short pages, made from what the commands declare. `--help all` shows every flag. */
export default class Help extends HelpBase {
  /** Unlike other output, help is wrapped in a pipe too. */
  readonly #width = process.stdout.isTTY ? widthOf(process.stdout) : USUAL_WIDTH

  async showHelp(argv: string[]): Promise<void> {
    try {
      this.#print(this.#pageFor(argv))
    } catch (error) {
      await fail(error as Error)
    }
  }

  async showCommandHelp(command: Command.Loadable): Promise<void> {
    this.#print(commandPage(command, this.#width))
  }

  #print(page: string): void {
    // oclif's own commands have templates in their texts.
    const text = wrap(this.render(page), this.#width)
    process.stdout.write(`${formatFor(process.stdout, text)}\n`)
  }

  #pageFor(argv: readonly string[]): string {
    const { words, group } = readRequest(argv)
    const [first, second] = words
    if (first === undefined) return this.#overview()
    const command = this.config.findCommand(`${first}:${second}`) ?? this.config.findCommand(first)
    if (command !== undefined) return commandPage(command, this.#width, group)
    const topic = this.config.findTopic(first)
    if (topic === undefined || second !== undefined) throw unknownCommand(words, this.config)
    return this.#topicPage(topic.name, topic.description)
  }

  #overview(): string {
    const names = this.#commands().map(({ id }) => id.replace(/:.*/, ''))
    return `${OVERVIEW}\n\nALL COMMANDS (add --help)\n  ${[...new Set(names)].join(', ')}`
  }

  #topicPage(topic: string, description = ''): string {
    const commands = this.#commands()
      .filter(({ id }) => id.startsWith(`${topic}:`))
      .map(
        ({ id, summary = '' }) => [id.slice(topic.length + 1), summary.replace(/\.$/, '')] as const,
      )
    const usage = `  lockstep ${topic} COMMAND [FLAGS]`
    return [
      description,
      '',
      usage,
      '',
      'COMMANDS (add --help)',
      ...rows(commands, this.#width),
    ].join('\n')
  }

  /** Those of the overview come first, in its order. */
  #commands(): readonly Command.Loadable[] {
    const placeOf = ({ id }: Command.Loadable) => {
      const place = OVERVIEW.indexOf(`lockstep ${id.replace(':', ' ')}`)
      return place < 0 ? OVERVIEW.length : place
    }
    const visible = this.config.commands.filter(({ hidden }) => !hidden)
    return visible.toSorted((a, b) => placeOf(a) - placeOf(b))
  }
}

const isFlag = (word: string): boolean => word.startsWith('-')
const isHelpFlag = (word: string): boolean => word === '--help' || word === '-h'

/** Reads `rotate start --help pace`, and also `--help rotate start`. */
const readRequest = (argv: readonly string[]) => {
  const [first = '', ...others] = argv
  const rest = isHelpFlag(first) ? others : argv
  const end = rest.findIndex(isFlag)
  const words = (end < 0 ? rest : rest.slice(0, end)).flatMap((word) => word.split(':'))
  const at = rest.findIndex(isHelpFlag)
  const next = at < 0 ? undefined : rest[at + 1]
  return { words, group: next === undefined || isFlag(next) ? undefined : next }
}

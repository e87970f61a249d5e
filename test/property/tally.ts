import type { UtilityName } from '../../src/clusters/choose-utility.js'
import { formatStory, runStory } from './run-story.js'
import type { Story } from './story.js'

export const utilitiesOf = (flag: string | undefined): readonly UtilityName[] => {
  const utilities = (['cloudhsm-cli', 'cmu'] as const).filter(
    (utility) => flag === undefined || flag === utility,
  )
  if (utilities.length === 0) throw new Error(`--utility ${flag} is neither cloudhsm-cli nor cmu`)
  return utilities
}

/** Runs stories, and counts their violations by kind. */
export class Tally {
  #total = 0
  #failed = 0
  /** By violation, without its IDs: the count and the shortest story. */
  readonly #kinds = new Map<string, { count: number; trace: string; repeatCommand: string }>()

  /** @param repeatCommand returns the command that runs only this story */
  async run(story: Story, repeatCommand: () => string): Promise<void> {
    const result = await runStory(story)
    const kind = result.violations[0]
      ?.split('\n')[0]
      ?.replace(/(hsm|cluster)-\w+|\w+-\w+-\d|\b(app|batch)\b/g, '…')
    this.#total += 1
    if (kind === undefined) return
    this.#failed += 1
    // A long run may be stopped before its end.
    process.stderr.write(`${kind}: ${repeatCommand()}\n`)
    const trace = formatStory(story, result)
    const known = this.#kinds.get(kind) ?? { count: 0, trace, repeatCommand: repeatCommand() }
    const shortest =
      trace.length < known.trace.length ? { trace, repeatCommand: repeatCommand() } : known
    this.#kinds.set(kind, { ...shortest, count: known.count + 1 })
  }

  /**
   * Prints the shortest failed story, each kind of violation, and the counts. Returns the exit
   * code.
   */
  print(): number {
    const kinds = [...this.#kinds].sort(([, a], [, b]) => a.trace.length - b.trace.length)
    const lines = [
      ...kinds.slice(0, 1).map(([, { trace }]) => trace),
      ...kinds.map(
        ([kind, { count, repeatCommand }]) => `${count} × ${kind}\n    ${repeatCommand}`,
      ),
      `${this.#total - this.#failed} passed, ${this.#failed} failed`,
    ]
    process.stdout.write(`${lines.join('\n')}\n`)
    return this.#failed === 0 ? 0 : 1
  }
}

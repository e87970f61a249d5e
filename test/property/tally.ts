import type { UtilityName } from '../../src/clusters/utility.js'
import type { Story } from './story.js'
import { formatTold, tell } from './tell.js'

export const utilitiesOf = (flag: string | undefined): readonly UtilityName[] => {
  const utilities = (['cloudhsm-cli', 'cmu'] as const).filter((utility) => flag === undefined || flag === utility)
  if (utilities.length === 0) throw new Error(`--utility ${flag} is neither cloudhsm-cli nor cmu`)
  return utilities
}

/** Tells stories, and counts in which ways they go wrong. */
export class Tally {
  #told = 0
  #failed = 0
  /** By violation, without its IDs: how often, and the shortest story. */
  readonly #kinds = new Map<string, { count: number; trace: string; again: string }>()

  /** @param again the command that tells only this story */
  async tell(story: Story, again: () => string): Promise<void> {
    const told = await tell(story)
    const kind = told.violations[0]?.split('\n')[0]?.replace(/(hsm|cluster)-\w+|\w+-\w+-\d|\b(app|batch)\b/g, '…')
    this.#told += 1
    if (kind === undefined) return
    this.#failed += 1
    const trace = formatTold(story, told)
    const known = this.#kinds.get(kind) ?? { count: 0, trace, again: again() }
    const shortest = trace.length < known.trace.length ? { trace, again: again() } : known
    this.#kinds.set(kind, { ...shortest, count: known.count + 1 })
  }

  /** Prints the shortest story that went wrong, then each kind, then the counts. Returns the exit code. */
  print(): number {
    const kinds = [...this.#kinds].sort(([, a], [, b]) => a.trace.length - b.trace.length)
    const lines = [
      ...kinds.slice(0, 1).map(([, { trace }]) => trace),
      ...kinds.map(([kind, { count, again }]) => `${count} × ${kind}\n    ${again}`),
      `${this.#told - this.#failed} passed, ${this.#failed} failed`,
    ]
    process.stdout.write(`${lines.join('\n')}\n`)
    return this.#failed === 0 ? 0 : 1
  }
}

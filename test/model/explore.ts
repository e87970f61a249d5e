import { checkState, type Model } from './checks.js'
import { passTime } from './late.js'
import { engineWithout, type Rule } from './rules.js'
import type { Scenario } from './scenarios.js'
import { Seen } from './seen.js'
import { clone, dropUnusedJournals, initialState, type State } from './state.js'
import { finish, nextEvents, withoutFaults } from './world.js'

interface Node {
  /** Dropped once it's explored; a trace needs only the labels. */
  state: State | null
  readonly label: string
  readonly parent: Node | null
}

/**
 * Tries every order of events, breadth first, so each violation comes with its shortest trace.
 * @param without a rule to switch off; then the search stops at the first violation
 * @param wanted if given, it stops only at this violation
 */
export const explore = (scenario: Scenario, without?: Rule, wanted?: string) => {
  const violations = new Set<string>()
  const model: Model = { scenario, without, violations, ...engineWithout(without) }
  const found = new Map<string, readonly string[]>()
  const collect = (node: Node, ending: readonly string[] = []) => {
    for (const violation of violations)
      if (!found.has(violation)) found.set(violation, [...traceTo(node), ...ending])
    violations.clear()
  }

  const seen = new Seen()
  const finished = new Seen()
  const visit = (node: Node, state: State): Node[] => {
    node.state = null
    checkState(model, state)
    collect(node)
    const faultless = withoutFaults(state)
    const isOpen = state.record !== null && !state.record.ended
    for (const machine of isOpen && finished.add(faultless) ? [0, 1] : []) {
      for (const command of ['resume', 'rollback'] as const)
        collect(node, finish(model, faultless, machine, command))
    }
    return nextEvents(model, state).flatMap(({ label, cost, change }) => {
      const next = clone(state)
      if (cost) next[cost]--
      const line = change(next)
      const successor = { state: next, label: label ?? String(line), parent: node }
      collect(successor)
      passTime(next)
      dropUnusedJournals(next)
      return seen.add(next) ? [successor] : []
    })
  }

  let states = 0
  const label = scenario.repairsFirst ? 'M1$ repair' : 'M1$ start'
  let level: Node[] = [{ state: initialState(scenario), label, parent: null }]
  const isFound = () => (wanted === undefined ? found.size > 0 : found.has(wanted))
  while (level.length > 0 && !(without && isFound())) {
    states += level.length
    level = level.flatMap((node) => visit(node, node.state as State))
  }
  return { states, found }
}

const traceTo = (node: Node | null): string[] =>
  node === null ? [] : [...traceTo(node.parent), node.label]

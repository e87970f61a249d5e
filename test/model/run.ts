// npm run model -- [--only SCENARIO] [--more FAULTS] [--without RULE]
import { parseArgs } from 'node:util'
import { explore } from './explore.js'
import { RULES } from './rules.js'
import { SCENARIOS } from './scenarios.js'

const { only, more, without } = parseArgs({
  options: { only: { type: 'string' }, more: { type: 'string' }, without: { type: 'string' } },
}).values
const chosen = Object.entries(SCENARIOS).filter(([name]) => only === undefined || name === only)
if (chosen.length === 0)
  throw new Error(`no scenario ${only}; there are ${Object.keys(SCENARIOS).join(', ')}`)
const rule = RULES.find((name) => name === without)
if (rule !== without) throw new Error(`no rule ${without}; there are ${RULES.join(', ')}`)

let total = 0
let failed = 0
for (const [name, scenario] of chosen) {
  const { states, found } = explore(
    { ...scenario, faults: scenario.faults + Number(more ?? 0) },
    rule,
  )
  console.log(`${name}: ${states} states, ${found.size} violations`)
  for (const [violation, trace] of found) console.log(`  ${violation}\n    ${trace.join(' · ')}`)
  total += states
  if (found.size > 0) failed++
}
console.log(`${total} states\n${chosen.length - failed} passed, ${failed} failed`)
process.exitCode = failed > 0 ? 1 : 0

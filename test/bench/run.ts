// Prints each figure next to its bar. A miss doesn't fail the run, because timings depend on the
// machine. A contestant that doesn't do its job does.
import { existsSync } from 'node:fs'
import { availableParallelism, loadavg } from 'node:os'
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { measureCheck } from './check.js'
import { measureManyUsers } from './many-users.js'
import { type AwsCli, type Bench, findAwsCli, projectPath } from './measure.js'
import { measureFailover, measureRecovery } from './recovery.js'
import { measureRotation } from './rotation.js'
import { measureScale } from './scale.js'
import { measureStartUp } from './start-up.js'
import { print } from './table.js'

const PARTS: Readonly<Record<string, (bench: Bench) => Promise<void>>> = {
  rotation: measureRotation,
  recovery: measureRecovery,
  failover: measureFailover,
  'many-users': measureManyUsers,
  check: measureCheck,
  'start-up': measureStartUp,
  scale: measureScale,
}

/** CI has no time for the others. They run with `--quick` if they are named. */
const QUICK_PARTS = ['rotation', 'many-users', 'start-up']

const USAGE = `Usage: npm run bench -- [--quick] [--checkout DIR] [PART...]
  --quick         Small sizes without latency, only to see that the bench works
  --checkout DIR  Measure the lockstep of another checkout, which is built
  PART            ${Object.keys(PARTS).join(', ')}`

const refuse = (reason: string): never => {
  process.stderr.write(`${reason}\n${USAGE}\n`)
  return process.exit(2)
}

const readArguments = () => {
  const options = { quick: { type: 'boolean' }, checkout: { type: 'string' } } as const
  try {
    return parseArgs({ allowPositionals: true, options })
  } catch (error) {
    return refuse((error as Error).message)
  }
}

const formatAwsCli = (aws: AwsCli | null): string => {
  if (aws === null) return 'No aws is on the PATH. Install AWS CLI 2 for the rows that need it.'
  const found = `AWS CLI ${aws.version} at ${aws.path}`
  if (!aws.version.startsWith('1.')) return found
  return `${found}\nThe bars are for AWS CLI 2, so its rows say little. Put one on the PATH.`
}

const { values, positionals } = readArguments()
const { quick = false, checkout = projectPath('') } = values
const usualNames = quick ? QUICK_PARTS : Object.keys(PARTS)
const names = positionals.length > 0 ? positionals : usualNames
const parts = names.map((name) => PARTS[name] ?? refuse(`There is no part "${name}".`))
const program = resolve(checkout, 'bin/run.js')
if (!existsSync(program)) refuse(`There is no ${program}.`)

// The SDK only reads and creates the bench's secrets.
process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??= 'true'
const aws = findAwsCli()
print(program)
print(`Node ${process.version}, ${availableParallelism()} cores, load ${loadavg()[0]?.toFixed(1)}`)
print(formatAwsCli(aws))
if (quick) print('A quick run only shows that the bench works. Its figures mean nothing.')

for (const measure of parts) {
  print()
  await measure({ program, quick, aws })
}
print(`\nThe bench took ${Math.round(process.uptime())} s.`)

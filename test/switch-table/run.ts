import { parseArgs } from 'node:util'
import pLimit from 'p-limit'
import { parseShare, shared } from '../helpers/share.js'
import { play, rowsOf } from './row.js'
import { randomVariant, singleVariants } from './variants.js'

// Runs the whole program under each switch of the utilities and HSMs, and under random combinations.
//
//   npm run switch-table [-- --random N] [--terminals] [--share K/N] [PATTERN]
//
//   --random N    how many combinations for each utility (default: 50)
//   --terminals   starts the utilities as programs in real terminals, which takes much longer
//   --share K/N   only every N-th row, from the K-th on
//   PATTERN       only the rows whose name matches it. Of a single one, it shows the commands

const { values, positionals } = parseArgs({
  options: {
    random: { type: 'string', default: '50' },
    terminals: { type: 'boolean' },
    share: { type: 'string', default: '1/1' },
  },
  allowPositionals: true,
})
const pattern = new RegExp(positionals[0] ?? '')
const print = (line: string) => process.stdout.write(`${line}\n`)

const seeds = Array.from({ length: Number(values.random) }, (_, index) => index + 1)
const variants = (['cloudhsm-cli', 'cmu'] as const).flatMap((utility) => [
  ...singleVariants(utility),
  ...seeds.map((seed) => randomVariant(utility, seed)),
])
const matching = variants.flatMap(rowsOf).filter(({ name }) => pattern.test(name))
const rows = shared(matching, parseShare(values.share))

let failed = 0
await pLimit(4).map(rows, async (row) => {
  try {
    const trace = await play(row, values.terminals)
    print(rows.length === 1 ? trace : `ok ${row.name}`)
  } catch (error) {
    failed += 1
    print(`FAILED ${row.name}: ${(error as Error).message}`)
  }
})
print(`${rows.length - failed} passed, ${failed} failed`)
process.exitCode = failed === 0 && rows.length > 0 ? 0 : 1

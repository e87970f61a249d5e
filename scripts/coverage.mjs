// Runs the tests, and reports which lines of src they ran, also in other processes. Its arguments
// go to Jest.
import { spawnSync } from 'node:child_process'
import { rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'

const root = join(import.meta.dirname, '..')
const [app, stamp] = ['app', '.ready'].map((name) => join(root, 'dist', name))

const c8 = [
  ...['--all', '--src', 'dist/src', '--include', 'dist/src/**', '--merge-async'],
  ...['--reporter', 'text-summary', '--reporter', 'html'],
]
const node = [
  process.execPath,
  '--experimental-vm-modules',
  '--disable-warning=ExperimentalWarning',
]
const jest = ['node_modules/jest/bin/jest.js', ...process.argv.slice(2)]

// What the bundler drops would count as covered, so the programs run tsc's files instead. Without
// the stamp, the next `npm test` builds the bundle again.
rmSync(stamp, { force: true })
rmSync(app, { recursive: true })
symlinkSync('src', app)
const { status } = spawnSync('node_modules/.bin/c8', [...c8, ...node, ...jest], {
  cwd: root,
  stdio: 'inherit',
})
console.error('Each file: coverage/index.html')
process.exitCode = status ?? 1

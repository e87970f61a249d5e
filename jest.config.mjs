// Slow suites run only if a pattern matches them. `npm test -- .` runs every suite, as .ci/run
// does.
const SLOW = [
  // Whole rotations on the simulator, except for the main suite of each utility.
  'test/e2e/(?!rotation.test|cmu.test)',
  'test/library/',
  'test/switch-table/',
  // Pages run in a shell, and other people's programs.
  'test/readme',
  'test/deploy/',
  'report/html',
  // Each test starts a program once or more: for signals, kills and real terminals.
  'cli/program',
  'cli/terminal-host',
  'contract/rehearsal',
  'hsm/programs',
  'hsm/sessions',
  'hsm/signals',
  // One task in many variations.
  'cli/advice/table',
  'commands/misplaced-passwords',
  'hsm/damaged-output',
  'test/model/',
  'property/every-field',
  'rotation/admins',
  'rotation/hostile-journal',
  'locks/dynamodb/hostile-items',
]
const hasPattern = process.argv.slice(2).some((arg) => !arg.startsWith('-'))

export default {
  testEnvironment: '<rootDir>/test/support/environment.cjs',
  testSequencer: '<rootDir>/test/support/sequencer.cjs',
  roots: ['<rootDir>/dist/test'],
  testMatch: ['**/*.test.js'],
  testPathIgnorePatterns: hasPattern ? [] : SLOW,
  transform: {},
  // Each test file would load zod's messages in 60 languages.
  moduleNameMapper: {
    '^\\.\\./locales/index\\.js$': '<rootDir>/node_modules/zod/v4/locales/en.js',
  },
  setupFiles: ['<rootDir>/test/support/console.mjs'],
  setupFilesAfterEnv: ['<rootDir>/test/support/network.mjs'],
  randomize: true,
  // For two cores: some tests wait for programs, or for time to pass.
  maxWorkers: 4,
  // A worker keeps the modules of its earlier files, and collecting garbage among them is slow.
  workerIdleMemoryLimit: '250MB',
  // A busy machine may take longer than half a second to end a process.
  workerGracefulExitTimeout: 5_000,
  // A test that drives real child processes waits for events, not for time; this is only the upper
  // bound. Beside the other workers, a test can take ten times as long as it does alone.
  testTimeout: 600_000,
}

// Slow suites run only if a pattern matches them. `npm test -- .` runs every suite, as .ci/run
// does.
const SLOW = [
  // Every printed command, pasted.
  'e2e/advice/',
  'e2e/faults/',
  // Applications that sign while lockstep works.
  'e2e/no-downtime',
  // Pages run in a shell, and other people's programs.
  'test/readme',
  'e2e/aws-cli',
  'test/deploy/',
  'report/html',
  // Each test starts Node once or more: for signals, kills and real terminals.
  'e2e/closed-output',
  'e2e/control-characters',
  'e2e/due',
  'e2e/during-a-write',
  'e2e/interrupted',
  'e2e/screens',
  'e2e/secrets.test',
  'e2e/terminals',
  'hsm/signals',
  'simulator/cli/program',
  // One task in many variations.
  'e2e/variants',
  'hsm/damaged-output',
  'test/model/',
  'property/every-field',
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
  setupFiles: ['<rootDir>/test/support/console.mjs'],
  setupFilesAfterEnv: ['<rootDir>/test/support/network.mjs'],
  randomize: true,
  // For two cores: some tests wait for programs, or for time to pass.
  maxWorkers: 5,
  // A busy machine may take longer than half a second to end a process.
  workerGracefulExitTimeout: 5_000,
  // A test that drives real child processes waits for events, not for time; this is only the upper
  // bound. Beside the other workers, a test can take ten times as long as it does alone.
  testTimeout: 600_000,
}

// Only `npm run test:all`, which sets TEST_ALL, runs these.
const ONLY_IN_TEST_ALL = [
  // The tests that start the real lockstep, except for the README's tour.
  '/dist/test/e2e/(?!readme\\.test\\.js$)',
  // The tests that need more than Node, or take long.
  '\\.all\\.test\\.js$',
]

export default {
  testEnvironment: '<rootDir>/test/jest/environment.cjs',
  testSequencer: '<rootDir>/test/jest/sequencer.cjs',
  // With dist/src here, coverage also lists the files that no test loads.
  roots: ['<rootDir>/dist/src', '<rootDir>/dist/test'],
  testMatch: ['**/*.test.js'],
  testPathIgnorePatterns: process.env.TEST_ALL ? [] : ONLY_IN_TEST_ALL,
  transform: {},
  globalSetup: '<rootDir>/test/jest/global-setup.mjs',
  setupFiles: ['<rootDir>/test/jest/console.mjs'],
  setupFilesAfterEnv: ['<rootDir>/test/jest/network.mjs', '<rootDir>/test/jest/real-program.mjs'],
  // For two cores: some tests wait for programs. The workers inherit the larger young heap that
  // package.json asks for, so they collect garbage less often.
  maxWorkers: 3,
  // A worker ends with a heap of nearly 1 GB. Jest gives it half a second to exit, and then reports
  // a leak. That is too short on a busy machine.
  workerGracefulExitTimeout: 5_000,
  // Tests wait for events, not for time. This is only the upper bound on a busy machine.
  testTimeout: 300_000,
  // This provider follows the source maps back to the TypeScript files.
  coverageProvider: 'v8',
  collectCoverageFrom: ['dist/src/**/*.js', '!dist/src/simulator/**'],
  coverageReporters: ['text', 'html'],
}

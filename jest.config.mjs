// Only `npm run test:all`, which sets TEST_ALL, runs these. They need more than Node, or take long.
const ONLY_IN_TEST_ALL = ['/dist/test/deploy/', '/dist/test/recipes/', '\\.all\\.test\\.js$']

export default {
  testEnvironment: '<rootDir>/test/jest/environment.cjs',
  testSequencer: '<rootDir>/test/jest/sequencer.cjs',
  // With dist/src here, coverage also lists the files that no test loads.
  roots: ['<rootDir>/dist/src', '<rootDir>/dist/test'],
  testMatch: ['**/*.test.js'],
  testPathIgnorePatterns: process.env.TEST_ALL ? [] : ONLY_IN_TEST_ALL,
  transform: {},
  setupFiles: ['<rootDir>/test/jest/console.mjs'],
  setupFilesAfterEnv: ['<rootDir>/test/jest/network.mjs'],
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

export default {
  testEnvironment: 'node',
  roots: ['<rootDir>/dist/test'],
  testMatch: ['**/*.test.js'],
  transform: {},
  setupFiles: ['<rootDir>/test/support/console.mjs'],
  setupFilesAfterEnv: ['<rootDir>/test/support/network.mjs'],
  coverageProvider: 'v8',
  collectCoverageFrom: ['dist/src/**/*.js'],
  randomize: true,
  // For two cores: some tests wait for programs, or for time to pass.
  maxWorkers: 5,
  // A busy machine may take longer than half a second to end a process.
  workerGracefulExitTimeout: 5_000,
  // A test that drives real child processes waits for events, not for time; this is only the upper bound.
  testTimeout: 60_000,
}

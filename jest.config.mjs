export default {
  testEnvironment: '<rootDir>/test/support/environment.cjs',
  testSequencer: '<rootDir>/test/support/sequencer.cjs',
  roots: ['<rootDir>/dist/test'],
  testMatch: ['**/*.test.js'],
  transform: {},
  // Each test file would load zod's messages in 60 languages.
  moduleNameMapper: {
    '^\\.\\./locales/index\\.js$': '<rootDir>/node_modules/zod/v4/locales/en.js',
  },
  setupFiles: ['<rootDir>/test/support/console.mjs'],
  setupFilesAfterEnv: ['<rootDir>/test/support/network.mjs'],
  // For two cores: some tests wait for programs. The workers inherit the larger young heap that
  // package.json asks for, so they collect garbage less often.
  maxWorkers: 3,
  // Tests wait for events, not for time. This is only the upper bound on a busy machine.
  testTimeout: 300_000,
}

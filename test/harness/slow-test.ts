import { test } from '@jest/globals'
import { TEST_ALL } from './test-all.js'

/**
 * Declares a test that only `npm run test:all` runs. It is for a test that takes seconds, in a file
 * whose other tests are quick and cover the same feature.
 */
export const slowTest: typeof test.skip = TEST_ALL ? test : test.skip

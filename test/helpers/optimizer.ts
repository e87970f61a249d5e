import { setFlagsFromString } from 'node:v8'
import { afterAll, beforeAll } from '@jest/globals'

/**
 * Turns V8's optimizer on for a suite that computes a lot. `npm test` turns it off, which speeds up
 * short tests.
 */
export const useOptimizer = (): void => {
  beforeAll(() => setFlagsFromString('--turbofan'))
  afterAll(() => setFlagsFromString('--no-turbofan'))
}

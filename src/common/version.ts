import { createRequire } from 'node:module'

/**
 * The version of this package. Its own name resolves from the sources and from the bundle alike.
 */
export const VERSION: string = createRequire(import.meta.url)(
  'cloudhsm-lockstep/package.json',
).version

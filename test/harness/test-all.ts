/**
 * True under `npm run test:all`, which runs each sweep at its full length. `npm test` runs a short
 * part of it.
 */
export const TEST_ALL = Boolean(process.env['TEST_ALL'])

/**
 * True under `npm run test:all`, which runs each sweep at its full length. `npm test` runs a short
 * part of it.
 */
export const TEST_ALL = Boolean(process.env['TEST_ALL'])

/**
 * Returns the cases of a sweep that are to run: all of them in `test:all`, and otherwise the first
 * and then every `step`th. For the combinations of several dimensions, choose a step that shares no
 * factor with their sizes, so that the sample has each value of each.
 */
export function sample<Case>(cases: readonly Case[], step: number): Case[] {
  return cases.filter((_, index) => TEST_ALL || index % step === 0)
}

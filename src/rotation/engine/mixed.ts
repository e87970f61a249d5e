import type { UtilityName } from '../../clusters/choose-utility.js'

/** What a run knows of the commands that were sent before it took a rotation over. */
export interface Inheritance {
  /** None of them can arrive any more. */
  readonly isQuiet: boolean
  /** The rotation only has to end: it's `finishing`, or a repair that is canceled. */
  readonly isEnding: boolean
  /** The record names the clusters that haven't answered, and this run skips all of them. */
  readonly skipsUnanswered: boolean
  readonly wasMixed: boolean
  /** This run turns the rotation around, or replaces its new password. */
  readonly wantsAnother: boolean
  readonly utility: UtilityName
}

/**
 * Whether a late command could undo what a new owner sets. Only one with another password can, so
 * most takeovers wait for nothing. `test/model` switches off each rule that says "Otherwise".
 */
export const isMixed = (inherited: Inheritance): boolean => {
  if (inherited.isQuiet || inherited.isEnding) return false
  // Otherwise the Regions that answer would wait for one whose password no longer matters.
  if (inherited.skipsUnanswered) return false
  // Otherwise a resume of a rollback would end before the rotation's last write lands.
  if (inherited.wasMixed) return true
  // Otherwise a late `syncUser` could spread what a person has set on its source since.
  if (inherited.utility === 'cmu') return true
  return inherited.wantsAnother
}

/** A utility's output doesn't have a known form. lockstep never guesses what it means. */
export class NotUnderstood extends Error {
  override readonly name = 'NotUnderstood'
}

import type { Switches } from '../core/switches.js'

const NONSENSE = 'Twas brillig, and the slithy toves'

/**
 * Returns an error message as a utility prints it. With `errorTexts: nonsense`, every line is
 * replaced by the same words.
 */
export function errorText({ errorTexts }: Pick<Switches, 'errorTexts'>, text: string): string {
  return errorTexts === 'nonsense' ? text.replace(/.+/g, NONSENSE) : text
}

import type { Next } from '../advice/advise.js'

/** Each command is on a line of its own, so that you can paste it. */
export const renderNext = (next: readonly Next[]): readonly string[] =>
  next.flatMap(({ text, command }) => (command === null ? [text] : [`${text}:`, `  ${command}`]))

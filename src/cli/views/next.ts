import type { NextStep } from '../error-report.js'

/** Each command is on a line of its own, so that you can paste it. */
export const renderNext = (next: readonly NextStep[]): readonly string[] =>
  next.flatMap(({ text, command }) => (command === null ? [text] : [`${text}:`, `  ${command}`]))

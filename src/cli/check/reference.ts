import { FINDING_ROWS } from './words.js'

const MARKER = '<!-- The build writes the rest of this page from src/cli/check/words.ts. -->'

/** The text of `docs/check.md`, with the table of findings after its marker. */
export const withFindings = (page: string): string => {
  const rows = Object.entries(FINDING_ROWS).map(
    ([code, { meaning }]) => `| \`${code}\` | ${meaning} |`,
  )
  const table = ['| Code | Meaning |', '|---|---|', ...rows.sort()].join('\n')
  return `${page.split(MARKER)[0]}${MARKER}\n\n${table}\n`
}

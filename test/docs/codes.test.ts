import { expect, test } from '@jest/globals'
import { ERROR_CODES } from '../../src/core/errors/errors.js'
import { NOTE_CODES, PROBLEM_CODES } from '../../src/family/results/finding-codes.js'
import { expectUpToDate } from './generated.js'

// With UPDATE_SCREENS=1, this writes the tables anew.
test.each([
  ['Finding', PROBLEM_CODES],
  ['Note', NOTE_CODES],
  ['Error', ERROR_CODES],
])("scripts.md has the source's codes in the table with the column %s", async (column, codes) => {
  const table = new RegExp(`(?<=^\\| Code \\| ${column} \\|\n.*\n)(\\|.*\n)+`, 'm')
  const rows = Object.entries(codes).map(([code, meaning]) => `| \`${code}\` | ${meaning} |\n`)
  await expectUpToDate('docs/scripts.md', (page) => {
    expect(page).toMatch(table)
    return page.replace(table, () => rows.join(''))
  })
})

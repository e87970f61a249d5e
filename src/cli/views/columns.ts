/** Indented lines whose columns are aligned. A row that is a string is printed as it is. */
export const columns = (rows: readonly (readonly string[] | string)[]): readonly string[] => {
  const widths: number[] = []
  for (const row of rows) {
    if (typeof row === 'string') continue
    for (const [index, cell] of row.entries()) widths[index] = Math.max(widths[index] ?? 0, cell.length)
  }
  const align = (row: readonly string[]) => row.map((cell, index) => cell.padEnd(widths[index] ?? 0)).join('  ')
  return rows.map((row) => `  ${typeof row === 'string' ? row : align(row)}`.trimEnd())
}

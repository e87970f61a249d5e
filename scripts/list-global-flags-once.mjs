// Shortens the page that `oclif readme` has just written, in which every command explains its global
// flags again. Each command keeps their names, and the explanations move to the page's top.

import { readFileSync, writeFileSync } from 'node:fs'

const PAGE = 'docs/commands.md'

/** The line that explains each flag, by the flag's name. */
const explanations = new Map()

const page = readFileSync(PAGE, 'utf8')
  .replaceAll(/(?<=\nGLOBAL FLAGS\n)( {2}--.*\n)+/g, shortenSection)
  .replace(/(?<=## Global flags\n\n```\n)[^`]*/, `${[...explanations.values()].join('\n')}\n`)
writeFileSync(PAGE, page)

/** Returns the names of a section's flags, and the lines that differ from an earlier command's. */
function shortenSection(section) {
  const names = []
  const ownLines = []
  for (const [line, name, value, summary] of section.matchAll(/ {2}(--[\w-]+)(\S*) +(.*)/g)) {
    const explanation = `${(name + value).padEnd(18)} ${summary}`
    if (!explanations.has(name)) explanations.set(name, explanation)
    if (explanations.get(name) === explanation) names.push(name)
    else ownLines.push(line)
  }
  return `${[`  ${names.join(', ')}`, ...ownLines].join('\n')}\n`
}

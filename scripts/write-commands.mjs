// Writes the help of every command into docs/commands.md, below that page's introduction. A flag that
// many commands share is explained once, and each of those commands only names it.

import { readFileSync, writeFileSync } from 'node:fs'
import { Config, loadHelpClass } from '@oclif/core'

const PAGE = 'docs/commands.md'
const MARKER = '<!-- "npm run docs" writes the rest. -->'
/** How many commands must have the same flag for it to count as shared. */
const MIN_SHARING = 6

const config = await Config.load({ root: process.cwd(), userPlugins: false })
const Help = await loadHelpClass(config)
const help = new Help(config, { ...config.pjson.oclif.helpOptions, maxWidth: 120, stripAnsi: true })
const commands = config.commands
  .filter(({ hidden }) => !hidden)
  .sort((a, b) => a.id.localeCompare(b.id))
const shared = findSharedFlags()

const [introduction] = readFileSync(PAGE, 'utf8').split(MARKER)
const sections = [
  introduction + MARKER,
  commands.map(formatLink).join(', '),
  '## Shared flags',
  fence(help.formatCommand({ id: '', args: {}, flags: shared }).replace(/^.*?(?=FLAGS)/s, '')),
  ...commands.flatMap(formatCommand),
]
writeFileSync(PAGE, `${sections.join('\n\n')}\n`)

/** Returns the shared flags by their names. If a name has several meanings, the most common one wins. */
function findSharedFlags() {
  const all = commands.flatMap(({ flags }) => Object.values(flags))
  const count = (flag) => all.filter((other) => isSameFlag(flag, other)).length
  const common = all.filter((flag) => count(flag) >= MIN_SHARING)
  const winners = common.filter((flag) =>
    common.every((other) => other.name !== flag.name || count(other) <= count(flag)),
  )
  return Object.fromEntries(winners.map((flag) => [flag.name, flag]))
}

function isSameFlag(a, b) {
  return ['name', 'summary', 'helpValue', 'multiple'].every((key) => a[key] === b?.[key])
}

function formatLink({ id }) {
  return `[${id.replace(':', ' ')}](#lockstep-${id.replace(':', '-')})`
}

/** Returns the paragraphs of one command's section. */
function formatCommand(command) {
  const flags = Object.entries(command.flags).filter(([, flag]) => !flag.hidden)
  const own = flags.filter(([name, flag]) => !isSameFlag(flag, shared[name]))
  const names = flags.filter((entry) => !own.includes(entry)).map(([name]) => `\`--${name}\``)
  return [
    `## \`lockstep ${command.id.replace(':', ' ')}\``,
    command.summary ?? command.description,
    fence(help.formatCommand({ ...command, flags: Object.fromEntries(own) })),
    ...(names.length > 0 ? [`[Shared flags](#shared-flags): ${names.join(', ')}`] : []),
  ]
}

function fence(text) {
  return `\`\`\`\n${text.trim()}\n\`\`\``
}

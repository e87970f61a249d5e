import type { Command } from '@oclif/core'
import { USUAL_WIDTH } from '../terminal/style.js'
import { wrap } from '../terminal/wrap.js'
import { commandPage } from './command-page.js'

/** Returns `docs/commands.md`, which the build writes. */
export const commandReference = (commands: readonly Command.Cached[]): string => {
  const sorted = commands.toSorted((a, b) => a.id.localeCompare(b.id, 'en'))
  const contents = sorted.map(
    ({ id, summary }) =>
      `| [\`${id.replace(':', ' ')}\`](#lockstep-${id.replace(':', '-')}) | ${summary} |`,
  )
  const pages = sorted.map((command) => {
    const text = wrap(commandPage(command, USUAL_WIDTH, 'all'), USUAL_WIDTH)
    return `## lockstep ${command.id.replace(':', ' ')}\n\n\`\`\`text\n${text}\n\`\`\`\n`
  })
  return [
    '# Commands\n',
    '<!-- The build writes this page from src/commands. Change the commands, not the page. -->\n',
    'This is what `lockstep COMMAND --help all` shows. For Tab completion, run `lockstep autocomplete`.\n',
    '| Command | What it does |',
    '|---|---|',
    `${contents.join('\n')}\n`,
    ...pages,
  ].join('\n')
}

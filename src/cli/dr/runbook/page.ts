import { shellWord } from '../../../common/text.js'
import type { RunbookFacts } from '../../../family/recovery/runbook.js'
import type { Settings } from '../../../family/settings.js'
import { codeBlock } from '../../../report/markdown-text.js'
import { type CommandLine, type FlagChanges, formatCommand, hasFlag } from '../../command-line.js'

// A reader pastes a whole block. So alternatives get a block each, and nothing follows a command
// that asks, unless `&&` joins them, since it would be taken for the answer.

/** What a runbook is written from. */
export interface Page extends RunbookFacts {
  readonly settings: Settings
  readonly line: CommandLine
}

/** Paragraphs of Markdown. Those that don't apply to the family are `false`. */
export type Paragraphs = readonly (string | false)[]

/** A block for Bash. */
export const shell = (...lines: readonly string[]): string => codeBlock(lines, 'sh')

/** A block with one of lockstep's commands for the family. */
export const lockstep = ({ line }: Page, command: string, flags?: FlagChanges): string =>
  shell(formatCommand(line, command, flags))

/** A list of the items that apply. */
export const bullets = (...items: Paragraphs): string =>
  items
    .filter((item) => item !== false)
    .map((item) => `- ${item}`)
    .join('\n')

const hasProfiles = ({ clusters }: Page): boolean =>
  clusters.some(({ profile, roleArn }) => profile !== null && roleArn === null)

/** A menu of the clusters, which sets the variables of the blocks after it. */
export const chooseCluster = (page: Page): string => {
  const choices = page.clusters.map(({ region, clusterId, profile }) =>
    shellWord([region, clusterId, hasProfiles(page) ? profile : null].join(' ').trim()),
  )
  return shell(
    ...`select CHOICE in ${choices.join(' \\\n  ')}`.split('\n'),
    `do read -r REGION CLUSTER${hasProfiles(page) ? ' PROFILE' : ''} <<< "$CHOICE"; [ "$CHOICE" ] && break; done`,
  )
}

/** A check whose advice repeats the page's `--role-name`, which takes `--admin-login`. */
export const checkCommand = ({ line }: Page, flags?: FlagChanges): string =>
  formatCommand(line, 'check', { 'admin-login': hasFlag(line, 'role-name'), ...flags })

/** How to find the keys that a cluster lacks, after the reason why it may lack some. */
export const compareKeys = (page: Page, reason: string): Paragraphs =>
  page.utility === 'cmu'
    ? [`${reason} Compare the keys yourself: with CMU, lockstep can't.`]
    : [
        `${reason} This names those that another running cluster has, and prints AWS's command to copy them:`,
        shell(checkCommand(page, { keys: true })),
      ]

/** The flags of AWS's CLI for the chosen cluster. */
export const atChosen = (page: Page): string =>
  hasProfiles(page) ? `--region "$REGION" \${PROFILE:+--profile "$PROFILE"}` : '--region "$REGION"'

/** AWS's command that describes one cluster. */
export const describeCluster = (at: string, clusterId: string): string =>
  `aws cloudhsmv2 describe-clusters ${at} --filters clusterIds=${clusterId}`

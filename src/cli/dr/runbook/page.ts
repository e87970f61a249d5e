import { shellWord } from '../../../common/text.js'
import type { RunbookFacts } from '../../../family/recovery/runbook.js'
import type { Settings } from '../../../family/settings.js'
import { codeBlock } from '../../../report/markdown-text.js'
import { type CommandLine, type FlagChanges, formatCommand } from '../../command-line.js'

// A reader pastes a whole block. So alternatives get a block each, and nothing follows a command
// that asks, since it would be taken for the answer.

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

/** A block for each cluster, which sets the variables of the blocks after it. */
export const chooseCluster = (page: Page): Paragraphs =>
  page.clusters.map(({ region, clusterId, profile }) =>
    shell(
      `REGION=${region} CLUSTER=${clusterId}${hasProfiles(page) ? ` PROFILE=${shellWord(profile ?? '')}` : ''}`,
    ),
  )

/** The flags of AWS's CLI for the chosen cluster. */
export const atChosen = (page: Page): string =>
  hasProfiles(page) ? `--region "$REGION" \${PROFILE:+--profile "$PROFILE"}` : '--region "$REGION"'

/** AWS's command that describes one cluster. */
export const describeCluster = (at: string, clusterId: string): string =>
  `aws cloudhsmv2 describe-clusters ${at} --filters clusterIds=${clusterId}`

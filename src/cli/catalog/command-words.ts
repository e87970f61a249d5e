import { type AwsAccess, accountOf, type Identity } from '../../aws/access.js'
import { type ClusterLocation, refOf, showClusterRef } from '../../clusters/cluster.js'
import { shellWord } from '../../common/text.js'

/** Names an identity in a sentence. */
export const formatIdentity = ({ profile, roleArn }: Identity): string =>
  roleArn ?? (profile === null ? 'your default credentials' : `profile ${profile}`)

/**
 * Advice to run the AWS CLI in the same Region and account. It has no flag for a role, so the text
 * names it.
 */
export const awsCliAdvice = (
  text: string,
  command: string,
  { region, profile, roleArn }: AwsAccess,
): { text: string; command: string } => ({
  text:
    roleArn === undefined ? text : `${text}, with credentials for account ${accountOf(roleArn)}`,
  command:
    `aws ${command} ${formatFlags({ region, profile: roleArn === undefined ? profile : null })}`.trimEnd(),
})

/** Omits flags without a value. */
export const formatFlags = (flags: Record<string, string | null | undefined>): string =>
  Object.entries(flags)
    .flatMap(([name, value]) => (value ? `--${name} ${shellWord(value)}` : []))
    .join(' ')

/** Clusters as flags, the source first, for a command that can be pasted. */
export const formatClusterFlags = (clusters: readonly ClusterLocation[]): string =>
  clusters
    .map(
      (cluster, index) =>
        `${index === 0 ? '--source' : '--destination'} ${shellWord(showClusterRef(refOf(cluster)))}`,
    )
    .join(' ')

/** Advice for a cluster without HSMs that the settings don't list as cold. */
export const LIST_AS_COLD =
  'If it\'s a standby, list it under "cold:" in lockstep.yaml, or with --cold, instead of as a destination.'

/** Advice for text of a utility that lockstep doesn't know. */
export const REPORT_DIALOG =
  "For a bug report, add --transcript transcript.txt to lockstep's command, and send that file."

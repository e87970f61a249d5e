import { showCluster } from '../../clusters/cluster.js'
import type { DrNotice, DrProblem } from '../../common/problems/dr.js'
import type { Problem } from '../../common/problems/problem.js'
import { refusalBehind } from '../../common/recorded-problems.js'
import { formatList, formatMinute } from '../../common/text.js'
import { type CommandLine, formatCommand, typedValues } from '../command-line.js'
import { renderNext, resolveAdvice } from '../error-report.js'
import { wordsOfFailure } from './aws-failures.js'
import { formatLost, toFailBack, toFailOver } from './dr-advice.js'
import { CONFIRMED_CONFIG, explainConfirming } from './network.js'
import { adviceOnRefusal } from './refusals.js'
import { type Notices, needsPerson, type Rows, refused, step, usage, warning } from './row.js'
import { REPLICATION_CALL } from './secret-advice.js'

const ACTIONS = {
  promote: 'promote the replica of',
  add: 'add a replica of',
  remove: 'remove the replica of',
}

export const DR_ROWS: Rows<DrProblem<{ problem: Problem }>> = {
  BAD_LOST_REGION: usage("`--lost` names a Region that the family doesn't have, or all of them", {
    unknown: ({ region, known }) => [
      `the family has nothing in ${region}`,
      `Give --lost one of its Regions: ${formatList(known, 'or')}.`,
    ],
    all: ({ lost }, situation) => {
      const named = typedValues(situation.line, 'lost')
      const earlier = lost.filter((region) => !named.includes(region))
      return [
        `no cluster is left without ${formatList(lost)}`,
        earlier.length > 0 &&
          toFailBack(
            `An earlier failover gave up ${formatList(earlier)}. Take back what answers again`,
            situation,
            named,
          ),
        'If no Region is left, restore a cluster from a backup in another one, and add it to the family.',
      ]
    },
  }),
  FAMILY_REQUIRED: usage('The command works only on a family of `lockstep.yaml`', () => [
    'the family is missing',
    step('Name one from lockstep.yaml. To write that file, run', 'lockstep families init'),
  ]),
  REGIONS_NOT_NAMED: usage('A failover needs the Region of each cluster', () => [
    "the family has a cluster without its Region\nA lost Region can't say which clusters it has.",
    'Write each cluster as REGION/CLUSTER-ID in lockstep.yaml.',
  ]),
  RECOVERY_BLOCKED: refused(
    'Several things keep a failover or a failback from beginning',
    ({ problems }, situation, nested) => {
      const parts = problems.map((problem, index) => {
        const [message, ...advice] = nested(problem)
        const next = renderNext(resolveAdvice(advice, (flags) => situation.retry(flags)))
        return [`${index + 1}. ${message}`, ...next].join('\n')
      })
      return [
        [`${problems.length} things are in the way, and nothing was changed`, ...parts].join('\n'),
        step('When all are fixed, run', situation.retry()),
      ]
    },
  ),
  RECOVERY_OUTDATED: refused(
    'The store has changed since a failover or a failback made its plan',
    (_, situation) => [
      'the store has changed since the plan\nAnother host may have failed over or back.',
      step('Read a new plan', situation.retry({ yes: false })),
    ],
  ),
  SECRET_AMBIGUOUS: refused(
    "Different secrets have the store's name, and nothing says which is meant",
    ({ name, regions }) => [
      `the secrets named ${name} in ${formatList(regions)} aren't all copies of one`,
      'The copies of yours have the ARN in the runbook, but for the Region. Name it by its ARN in lockstep.yaml: in its own Region, unless it was deleted there.',
      'If a failover has used the other one, the clusters have its password, and need a repair.',
    ],
  ),
  NO_COPY_LEFT: refused('A secret has no replica outside the lost Regions', ({ name }) => [
    `found no replica of the secret ${name} in the family's other Regions`,
    'No Region outside the family was asked. If one has a replica, promote it, and name it by its ARN in lockstep.yaml.',
    'Otherwise, create a secret in a Region that is left, and name it by its ARN in lockstep.yaml. See "Without a replica" in docs/disaster-recovery.md.',
  ]),
  HOME_SECRET_GONE: refused(
    'The secret that a failback returns to was deleted',
    ({ name, home }) => [
      `the secret ${name} in ${home} was deleted`,
      'If it\'s scheduled for deletion, restore it with "aws secretsmanager restore-secret".',
      'Otherwise, name the present primary by its ARN in lockstep.yaml, and fail back again.',
    ],
  ),
  PRIMARY_NOT_CONFIRMED: refused(
    "AWS doesn't show the primary that a failover or a failback has made",
    ({ name }) => [
      `the secret ${name} doesn't have the primary that this run has chosen\nAWS may be slow to show it, or another host is failing over or back.`,
    ],
  ),
  REPLICATION_REFUSED: refused(
    "AWS didn't promote, add or remove a replica",
    ({ action, secret, region, failure }, situation) => {
      const policy = situation.command('doctor', { 'print-policy': true, dr: true })
      const [message, ...advice] = wordsOfFailure(failure, {
        ...REPLICATION_CALL,
        secretId: secret.id,
        access: secret.access,
        allow: [step('Use a role that has this policy', policy)],
      })
      return [`can't ${ACTIONS[action]} ${secret.name} in ${region}\n${message}`, ...advice]
    },
  ),
  COPY_DETACHED: refused(
    "A failover or a failback has yet to make a Region's copy a replica",
    ({ name, region, primary, lost, hasFailed, error }, situation) => [
      `the secret ${name} in ${region} doesn't follow the one in ${primary}\nApplications there get no new password.`,
      error !== undefined && `Reason: ${error.message}`,
      ...adviceOnRefusal(error?.refusal, REPLICATION_CALL),
      hasFailed &&
        !error?.refusal?.why.startsWith('key-') &&
        `AWS's replication has failed. "aws secretsmanager describe-secret" in ${primary} has the reason, such as a KMS key. If AWS refuses to overwrite that copy, see docs/disaster-recovery.md.`,
      lost.length > 0 && situation.line.command !== 'dr failback'
        ? toFailOver('Make it a replica', lost, situation)
        : toFailBack('Make it a replica', situation, typedValues(situation.line, 'lost')),
    ],
  ),
  REGION_LOST: needsPerson(
    "A Region is lost, so no schedule rotates, and the admins can't be rotated",
    ({ lost }, situation) => [
      `${formatLost(lost)}, so nothing was started`,
      toFailBack('When every Region answers again, fail back', situation),
    ],
  ),
  REGION_NOT_BACK: refused(
    'A failback needs every Region to answer, except those of `--lost`',
    ({ region, cause, others }, situation, nested) => [
      `can't fail back without ${region}\n${cause === null ? "A cluster there stopped answering, or isn't ACTIVE." : `Reason: ${nested(cause)[0]}`}`,
      ...adviceOnRefusal(refusalBehind(cause)),
      cause?.code.startsWith('HSM_') === true &&
        'If only one HSM stays down, remove it with "aws cloudhsmv2 delete-hsm".',
      ...adviseOnRoute(cause, situation.line),
      toFailBack('When that is fixed, run', situation, typedValues(situation.line, 'lost')),
      others.length > 0 &&
        toFailBack(`If ${region} is lost, take back only ${formatList(others)}`, situation, [
          ...typedValues(situation.line, 'lost'),
          region,
        ]),
    ],
  ),
}

/** With the family's name, `config generate` would leave out the Region that is still lost. */
const adviseOnRoute = (cause: Problem | null, line: CommandLine) => {
  if (cause?.code !== 'ROUTE_NOT_CONFIRMED' || !cause.network) return []
  const flags = { source: showCluster(cause.where), out: CONFIRMED_CONFIG, file: false }
  const generate = formatCommand({ ...line, family: null }, 'config generate', flags)
  return [
    step(explainConfirming(cause.network, cause.where.clusterId), generate),
    "Add the family's --profile or --role-arn, if it has one.",
  ]
}

export const DR_NOTICES: Notices<DrNotice> = {
  FAILED_OVER: ({ lost, at }) => `${formatLost(lost)} (failover of ${formatMinute(at)}).`,
  CLAIM_TESTED: ({ isKept }) =>
    isKept
      ? 'Kept the password that another tool put into the secret: the running clusters accepted it.'
      : warning(
          "the running clusters didn't accept the password that another tool put into the secret\nThe secret has the one from before that change again.",
        ),
  LOCK_TABLE_LOST: ({ table }) =>
    warning(
      `continuing without the lock table ${table}\nFailed logins are counted only on this host, so work from one.`,
    ),
}

import { showCluster } from '../../../clusters/cluster.js'
import type { TargetProblem } from '../../../common/problems/rotation.js'
import { failureIn, refusalBehind } from '../../../common/recorded-problems.js'
import { cutShort } from '../../../common/text.js'
import { formatWhere, type Where } from '../../../hsm/target.js'
import { resolveAdvice } from '../../error-report.js'
import { formatFailure } from '../aws-failures.js'
import { explainState, mayPass } from '../cluster-states.js'
import { LIST_AS_COLD, REPORT_DIALOG } from '../command-words.js'
import { ifLost, mayBeOutage } from '../dr-advice.js'
import {
  CONFIRMED_CONFIG,
  explainConfirming,
  explainNetwork,
  formatConnections,
} from '../network.js'
import type { RefusedCall } from '../refusals.js'
import { adviceOnRefusal } from '../refusals.js'
import { type RotationRows, reason, step } from '../row.js'
import { STORE_CALLS } from '../secret-advice.js'
import type { Situation } from '../situation.js'

const formatHsms = ({ region, clusterId, hsmIds }: Where): string =>
  `${hsmIds.length === 0 ? `an HSM of ${clusterId}` : cutShort(hsmIds, ', ', 1)} (${region})`

/** lockstep sets that option itself, unless the program takes no `--config`. */
const KEY_AVAILABILITY =
  'With one HSM, CloudHSM CLI lists keys only if its client config has disable_key_availability_check. lockstep config generate sets it with --allow-one-hsm.'

const MTLS =
  "Its HSMs' port is open, so the cluster may enforce mTLS. Then this host's client config needs a client certificate that the cluster trusts. Set it with AWS's configure-cli --client-cert-hsm-tls-file FILE --client-key-hsm-tls-file FILE, or pass these to its add-cluster."

const MAY_BE_MISSED =
  'A later repair or failover may not notice that, and change the wrong cluster.'

const retryWhen = (condition: string) => (_: unknown, situation: Situation) => [
  step(`${situation.hasBegun ? 'Continue' : 'Try again'} ${condition}`, situation.retry()),
]

const retryWhenBack = ({ where }: TargetProblem, situation: Situation) =>
  retryWhen(`when the ${where.hsmIds.length > 1 ? 'HSMs are' : 'HSM is'} back`)(where, situation)

/** The cause may be this host's network or certificate, and not the HSM. */
const retryWhenReachable = (
  problem: Extract<TargetProblem, { wasTurnedAway?: unknown }>,
  situation: Situation,
) =>
  problem.network || problem.wasTurnedAway
    ? retryWhen('when this host can connect')(problem, situation)
    : retryWhenBack(problem, situation)

/** A record keeps no state. */
const conditionFor = (state: string): string => {
  if (state === '' || state === 'without HSMs') return 'when the cluster and an HSM are ACTIVE'
  return mayPass(state) ? 'when the cluster is ACTIVE' : 'when that is fixed'
}

/** A Region that refuses a call isn't lost, and waiting for it doesn't help. */
const afterFailure =
  (whenBack: string, call: RefusedCall) => (problem: TargetProblem, situation: Situation) => {
    const failure = failureIn(problem)
    const cures = resolveAdvice(
      adviceOnRefusal(refusalBehind(problem), failure?.signIn ? {} : call),
    )
    const isDown = cures.length === 0 && (failure === undefined || mayBeOutage(failure))
    return [
      ...cures,
      ...retryWhen(isDown ? whenBack : 'after that is fixed')(problem, situation),
      isDown && ifLost(problem.where.region, situation),
    ]
  }

/** A target can't be used. */
export const TARGET_ROWS: RotationRows<TargetProblem> = {
  REGION_NOT_RESPONDING: {
    meaning: "AWS didn't list the clusters of a Region",
    skip: true,
    message: ({ where, detail, failure }) => [
      `can't get the list of HSMs from AWS in ${where.region}`,
      reason(failure === undefined ? detail : formatFailure(failure)),
    ],
    next: afterFailure('when the Region is back', {
      allow: ['Allow cloudhsm:DescribeClusters in that Region.'],
    }),
  },
  COPY_NOT_RESPONDING: {
    meaning: "A Region's copy of the secret can't be read, so its clusters aren't used",
    skip: true,
    message: (problem) => [
      `${refusalBehind(problem) ? "can't read" : 'no answer from'} the copy of the secret in ${problem.where.region}`,
      problem.failure && refusalBehind(problem) ? reason(formatFailure(problem.failure)) : '',
      "Only that copy would show a failover, so lockstep doesn't log in there.",
    ],
    next: afterFailure('when Secrets Manager answers', {
      ...STORE_CALLS.read,
      allow: ['Allow secretsmanager:DescribeSecret and GetSecretValue in that Region.'],
    }),
  },
  CLUSTER_NOT_FOUND: {
    meaning: "AWS answered, but doesn't list the cluster",
    skip: true,
    message: ({ where }) => [
      `AWS doesn't list ${where.clusterId} in ${where.region}`,
      'Your AWS credentials may belong to another account.',
    ],
    next: retryWhen('with credentials for its account'),
  },
  CLUSTER_NOT_ACTIVE: {
    meaning: "A cluster isn't ACTIVE, or has no HSMs",
    skip: true,
    message: ({ where, state }) => [
      `${where.clusterId} (${where.region}) is ${state || 'not ACTIVE'}`,
      state === '' || state === 'without HSMs' ? '' : explainState(state),
    ],
    next: ({ where, state }, situation) => [
      state === 'without HSMs' &&
        where.clusterId !== situation.summary?.clusters[0]?.clusterId &&
        step(LIST_AS_COLD),
      ...retryWhen(conditionFor(state))(where, situation),
    ],
  },
  HSM_NOT_ACTIVE: {
    meaning: "An HSM isn't ACTIVE",
    skip: true,
    message: ({ where, state }) => [`${formatHsms(where)} is ${state || 'not ACTIVE'}`],
    next: retryWhen('when the HSM is ACTIVE'),
  },
  HSM_UNREACHABLE: {
    meaning: "The utility can't connect to an HSM",
    skip: true,
    // The detail adds the addresses, which fit in the line only for one HSM.
    message: ({ where, detail, network }) => [
      where.hsmIds.length === 1 && detail !== '' ? detail : `can't reach ${formatHsms(where)}`,
      network ? `${formatConnections(network.failures)}. ${explainNetwork(network)}` : '',
    ],
    next: retryWhenReachable,
  },
  ROUTE_NOT_CONFIRMED: {
    meaning: "Another cluster may be answering at an HSM's address",
    skip: true,
    message: ({ where, detail, network }) => {
      const other = network?.shared?.other
      if (!other)
        return [
          `another cluster may answer in place of ${formatWhere(where)}`,
          `An earlier run saw one at ${network?.shared?.address ?? 'the same address'}.`,
          MAY_BE_MISSED,
        ]
      return [
        detail,
        `Both ${where.clusterId} (${where.region}) and ${other.clusterId} (${other.region}) have an HSM at that address.`,
        MAY_BE_MISSED,
      ]
    },
    next: (problem, situation) => {
      const { network, where } = problem
      if (!network)
        return retryWhen("when you have checked this host's route to it")(problem, situation)
      const source = showCluster(where)
      return [
        step(
          explainConfirming(network, where.clusterId),
          situation.command('config generate', {
            ...(!situation.namesClusters && { source }),
            out: CONFIRMED_CONFIG,
          }),
        ),
        ...retryWhen('after that')(problem, situation),
      ]
    },
  },
  HSM_NOT_RESPONDING: {
    meaning: "An HSM didn't answer within `--response-timeout`",
    skip: true,
    message: ({ where, detail, wasTurnedAway }) => {
      if (wasTurnedAway)
        return [`CloudHSM CLI was disconnected from ${formatWhere(where)}`, MTLS, reason(detail)]
      return [
        `no answer from ${formatHsms(where)}`,
        where.hsmIds.length === 0 ? "The utility doesn't say which one." : '',
        reason(detail),
      ]
    },
    next: retryWhenReachable,
  },
  HSM_BUSY: {
    meaning: 'An HSM stayed busy through all retries',
    skip: true,
    message: ({ where }) => [`${formatWhere(where)} is too busy`],
    details: ({ detail }) => [reason(detail)],
    next: retryWhen('when it has less load'),
  },
  HSMS_CHANGED: {
    meaning: "The HSMs that answer aren't those that AWS lists",
    skip: true,
    message: ({ where }) => [
      `the HSMs of ${where.clusterId} (${where.region}) don't match AWS's list`,
    ],
    details: ({ detail }) => [reason(detail)],
    next: retryWhen('when AWS has finished changing the cluster'),
  },
  UTILITY_FAILED: {
    meaning: "AWS's utility printed something unexpected",
    skip: true,
    message: ({ where, detail }) => [
      `AWS's utility failed on ${formatWhere(where)}`,
      reason(detail),
      // Only a rotation looks for that option beforehand, and `check --keys` doesn't.
      /availab.*2 HSMs/i.test(detail) ? KEY_AVAILABILITY : '',
    ],
    details: ({ transcript }) => transcript.split('\n').map((line) => line && `  | ${line}`),
    next: (problem, situation) => [
      ...retryWhen("when that is fixed (--verbose shows the utility's output)")(problem, situation),
      !situation.has('transcript') && step(REPORT_DIALOG),
    ],
  },
}

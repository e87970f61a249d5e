import { type DiscoveryProblem, permissionAdvice } from '../lineage/family.js'

/** Enabled in every account; all that came later are switched on by hand. Source: AWS Account Management, "Enable or disable Regions". */
const ALWAYS_ENABLED =
  /^(us-(east|west)-[12]|ca-central-1|sa-east-1|eu-(central-1|north-1|west-[123])|ap-(northeast-[123]|south-1|southeast-[12])|us-gov-.*)$/

const UNKNOWN_KEYS = /^(UnrecognizedClientException|InvalidClientTokenId|AuthFailure)\b/
const EXPIRED = /^(ExpiredToken|RequestExpired)/

/** What mends Regions that did not answer, each piece once: what the cause names itself, and permissions. */
export const problemAdvice = (problems: readonly DiscoveryProblem[]): readonly string[] => [
  ...new Set([
    ...permissionAdvice(problems),
    ...problems.flatMap((problem) => problem.advice ?? adviceByAnswer(problem)),
  ]),
]

/** AWS names its reason and never the remedy. */
const adviceByAnswer = ({ region, profile, kind, error }: DiscoveryProblem): readonly string[] => {
  const by = profile === null ? '' : ` --profile ${profile}`
  const isAlwaysEnabled = ALWAYS_ENABLED.test(region)
  if (kind === 'not-enabled' && !isAlwaysEnabled) return [`aws account enable-region --region-name ${region}${by}`]
  if (kind === 'not-enabled' || UNKNOWN_KEYS.test(error)) {
    return [
      ...(isAlwaysEnabled
        ? []
        : [
            `aws account get-region-opt-status --region-name ${region}${by}   shows whether the account has this Region`,
          ]),
      `aws sts get-caller-identity${by}   shows whether AWS knows these keys at all`,
    ]
  }
  if (!EXPIRED.test(error)) return []
  return [
    profile === null
      ? 'export new AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN: these have expired'
      : `renew the keys of profile "${profile}", which have expired`,
  ]
}

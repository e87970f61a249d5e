import type { FamilyCheck } from '../../check/verdict.js'
import { userKey } from '../../common/hsm-user.js'
import { firstLine, formatList } from '../../common/text.js'
import type { CheckOptions } from '../../family/actions/check.js'
import { explainError } from '../advice/advise.js'
import { mayBeOutage } from '../catalog/dr-advice.js'
import type { CommandLine } from '../command-line.js'
import { isAllCold } from './cold.js'
import type { CheckedFamily } from './document.js'
import type { Called } from './row.js'
import { whyOf, wordFinding } from './words.js'

/** Words the check of one family. */
export const checkedFamily = (
  { state, regions, password, adminPassword, rotation, findings, searchedOnly }: FamilyCheck,
  options: CheckOptions,
  called: Called,
): CheckedFamily => {
  const [worst] = findings
  const silentPrimary = findSilentPrimary({ regions, findings })
  return {
    family: called.line.family,
    state,
    why: worst === undefined ? null : whyOf(worst, called),
    users: [
      ...(called.settings.users ?? []).map(userKey),
      ...(options.adminLogin ? ['the admin'] : []),
    ],
    regions,
    password,
    ...(adminPassword && { adminPassword }),
    rotation,
    findings: findings.map((finding) => wordFinding(finding, { ...called, silentPrimary })),
    notChecked: [
      ...(rotation !== null && options.login !== false ? ['logins (a rotation is open)'] : []),
      ...notAskedFor(options, called),
      ...keysNotCompared(regions, options),
      ...keysOfCold(regions, options),
      searchedOnly
        ? `clones in other accounts or outside ${formatList(searchedOnly)}`
        : 'clones in other accounts',
    ],
  }
}

/** If no copy was seen to be the primary, it's the first that didn't answer. */
const findSilentPrimary = ({ regions, findings }: Pick<FamilyCheck, 'regions' | 'findings'>) => {
  if (regions.some(({ secret }) => secret === 'primary')) return null
  const silent = findings
    .filter((finding) => finding.code === 'PROBLEM')
    .find(
      ({ problem }) =>
        problem.code === 'STORE_UNREADABLE' && 'failure' in problem && mayBeOutage(problem.failure),
    )
  return silent?.region ?? null
}

const notAskedFor = (options: CheckOptions, { settings }: Called): readonly string[] =>
  [
    options.login === false && 'logins (without --no-login)',
    options.login !== false && settings.users === undefined && 'logins (--user)',
    settings.store === undefined && 'the secret (--store)',
    !options.keys && 'keys (--keys)',
    !options.adminLogin && "the admin's password (--admin-login)",
  ].filter((what) => what !== false)

const keysOfCold = (regions: FamilyCheck['regions'], { keys }: CheckOptions): string[] =>
  keys && regions.some(({ cold }) => cold.length > 0)
    ? ["a cold cluster's keys (its backup lacks any that are newer)"]
    : []

/** A Region whose own keys were listed is `unknown` then, and no finding there says why. */
const keysNotCompared = (regions: FamilyCheck['regions'], options: CheckOptions): string[] =>
  options.keys &&
  regions.some((region) => region.keys === null && !isAllCold(region) && region.state !== 'lost')
    ? ["keys (some clusters didn't list theirs)"]
    : []

/** A family whose check couldn't begin, or ended in a bug. */
export const uncheckedFamily = (error: Error, line: CommandLine): CheckedFamily => {
  const { report } = explainError(error, line)
  return {
    family: line.family,
    state: 'unknown',
    why: firstLine(report.message),
    users: [],
    regions: [],
    password: null,
    rotation: null,
    findings: [{ ...report, severity: 'unknown', region: null }],
    notChecked: [],
  }
}

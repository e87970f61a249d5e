// The file of `selftest --out`. It's meant for a public issue, and has all that a replay needs.

import { stringify } from 'yaml'
import { getOrCreate, groupBy } from '../core/collections.js'
import type { LockstepError } from '../core/errors/errors.js'
import { isoTime } from '../core/io/clock.js'
import type { Cluster, Hsm } from '../core/model/cluster.js'
import type { UtilityName } from '../core/model/utility.js'
import { formatDay } from '../core/text/format.js'
import { MASK } from '../core/text/redactor.js'
import { VERSION } from '../core/version.js'
import { Transcript } from '../hsm/api/transcript.js'
import { describeRequiredHostConfig } from '../hsm/cloudhsm-cli/host-config-fallback.js'
import type { Turn } from '../hsm/pty/terminal-driver.js'
import { createAnonymizer } from './anonymize.js'
import { COMMAND_GROUPS } from './assumption.js'
import type { TestClusters } from './hsm-testbed.js'
import { describeKilledSession } from './killed-session.js'
import type { SelftestPlan } from './plan.js'
import type { SelftestResult, TestResult } from './verdict.js'

const HEADER = `# The report of lockstep selftest, in YAML. It has no passwords, and placeholders
# stand for accounts, ARNs, addresses, resource IDs and serial numbers. It does
# show Regions, and the users and public keys under "names".

`

const END_OF_SUMMARY = `
# The rest is for lockstep's maintainers: the whole errors, and the dialog with
# the utility. An answer that repeats appears once, and then as *a1 or the like.

`

const HEADER_WITHOUT_TRANSCRIPT = `# The transcript is left out, because it would have given a password away. Give the test cluster's
# admin a random password, and run the selftest again.
`

/** A user's name or a key's label, in CloudHSM CLI's JSON or in a row of CMU's `listUsers`. */
const NAME = /(?<="(?:username|label)": ?")[^"]+|(?<=\b(?:CO|CU|AU|PCO)[ \t]{2,40})\S+/g

/** The first page of a report, which is for people. */
interface ReportSummary {
  /** The day on which the selftest has ended, in UTC. */
  readonly date: string
  readonly simulated: boolean
  readonly utility: UtilityName
  readonly versions: Readonly<Record<'lockstep' | 'node' | 'utility' | 'hsm', string | null>>
  /** The verdicts, under the names of their commands. */
  readonly verdicts: Readonly<Record<string, string>>
  /** What has gone wrong, what was measured, and what a person has yet to undo, in sentences. */
  readonly findings: readonly string[]
  /** The IDs of the tests, by outcome, with spaces between them. */
  readonly tests: Readonly<Record<string, string>>
  /**
   * The cluster's own users and key labels, so that a person needn't search the transcript for
   * them.
   */
  readonly names: readonly string[]
}

/** The contents of the file that `selftest --out` writes as YAML. */
export interface SelftestReport extends ReportSummary {
  /** Why a test hasn't passed, by its ID. */
  readonly details: Readonly<Record<string, string | undefined>>
  readonly cleanUpErrors: readonly string[]
  readonly transcript: readonly RecordedTest[]
}

/** What AWS and the utility have answered during one test of the HSMs. */
export interface RecordedTest {
  readonly id: string
  readonly prefix: string
  readonly admin: string
  /** The clusters at the test's start, and after each later call to AWS. */
  readonly listings: RecordedCluster[][]
  /** Each start of the utility. */
  readonly sessions: { readonly turns: Turn[]; readonly exitCode: number | null }[]
}

/**
 * The fields of a cluster that the tests and the drivers read. Its certificate and tags stay
 * private.
 */
type RecordedCluster = Pick<
  Cluster,
  'clusterId' | 'region' | 'certificateFingerprint' | 'leavingHsmIds'
> & {
  readonly hsms: Pick<Hsm, 'hsmId' | 'eniIp' | 'eniIpV6' | 'state'>[]
}

/** Collects what AWS and the utility answer during a selftest. */
export class Recording {
  readonly transcript = new Transcript()
  utilityVersion: string | null = null
  readonly #tests: RecordedTest[] = []

  /** Starts the recording of a test. Later listings and sessions belong to it. */
  beginTest(test: Pick<RecordedTest, 'id' | 'prefix' | 'admin'>, clusters: TestClusters): void {
    this.#takeSessions()
    this.#tests.push({ ...test, listings: [], sessions: [] })
    this.addListing(clusters)
  }

  /** Adds the clusters, as AWS has just listed them, to the current test. */
  addListing(clusters: TestClusters): void {
    this.#tests.at(-1)?.listings.push(clusters.map(toRecordedCluster))
  }

  /**
   * Returns the anonymized report as YAML. If that would give a password away, it returns only the
   * versions, the verdicts and the tests' outcomes.
   */
  format(plan: SelftestPlan, result: SelftestResult): string {
    this.#takeSessions()
    const { details, cleanUpErrors, transcript, ...summary } = anonymizeReport({
      ...this.#summarize(plan, result),
      details: Object.fromEntries(result.tests.map((test) => [test.id, detailOf(test)])),
      cleanUpErrors: result.cleanUpErrors.map(describeError),
      transcript: this.#tests,
    })
    const rest = stringify({ details, cleanUpErrors, transcript }, { lineWidth: 0 })
    const text = formatSummary(summary) + END_OF_SUMMARY + rest
    if (!text.includes(MASK)) return HEADER + text
    // A mask in a known text, as in "Enter [secret]:", shows what it hides.
    const { simulated, utility, versions, verdicts, tests } = summary
    return (
      HEADER_WITHOUT_TRANSCRIPT + formatSummary({ simulated, utility, versions, verdicts, tests })
    )
  }

  #summarize(
    { simulated, installation, clusters, prefix }: SelftestPlan,
    result: SelftestResult,
  ): ReportSummary {
    const names = this.#tests
      .flatMap(({ sessions }) => sessions.flatMap(({ turns }) => turns))
      .flatMap(({ printed }) => printed.match(NAME) ?? [])
    const testsByOutcome = [...groupBy(result.tests, ({ outcome }) => outcome)]
    return {
      date: formatDay(isoTime(Date.now())),
      simulated,
      utility: installation.utility,
      versions: {
        lockstep: VERSION,
        node: `${process.version} ${process.platform} ${process.arch}`,
        utility: this.utilityVersion,
        hsm: clusters.map(({ hsmType, mode }) => `${hsmType} (${mode ?? 'FIPS'})`).join(', '),
      },
      verdicts: Object.fromEntries(
        result.verdicts.map(({ group, safety }) => [COMMAND_GROUPS[group], safety]),
      ),
      findings: findingsOf(result),
      tests: Object.fromEntries(
        testsByOutcome.map(([outcome, tests]) => [outcome, tests.map(({ id }) => id).join(' ')]),
      ),
      names: [...new Set(names)].filter((name) => !name.startsWith(prefix)),
    }
  }

  /**
   * Moves the utility's sessions from the transcript to the current test. A test has ended all of
   * its sessions before the next begins.
   */
  #takeSessions(): void {
    for (const { program } of this.transcript.runs.splice(0))
      this.#tests.at(-1)?.sessions.push({ turns: program.turns(), exitCode: program.exitCode })
  }
}

function formatSummary(summary: Partial<ReportSummary>): string {
  // An empty line before each section makes the page easier to read.
  return stringify(summary).replace(/^\w+:$/gm, '\n$&')
}

function findingsOf({
  tests,
  killedSession,
  requiredHostConfig,
  cleanUpErrors,
  chores,
}: SelftestResult): string[] {
  const findings = tests
    .filter(({ outcome }) => outcome === 'failed')
    .map(({ id, otherwise }) => `The test ${id} failed. ${otherwise}`)
  if (killedSession) findings.push(describeKilledSession(killedSession))
  if (requiredHostConfig) findings.push(describeRequiredHostConfig(requiredHostConfig).headline)
  if (cleanUpErrors.length > 0) findings.push('Test users, keys or secrets may be left.')
  // If the terminal has closed, only the report has these. Their commands would name the account.
  return [...findings, ...chores.map(({ instruction }) => instruction.replace(/:$/, '.'))]
}

function toRecordedCluster({
  clusterId,
  region,
  certificateFingerprint,
  leavingHsmIds = [],
  hsms,
}: Cluster): RecordedCluster {
  return {
    clusterId,
    region,
    certificateFingerprint,
    leavingHsmIds,
    hsms: hsms.map(({ hsmId, eniIp, eniIpV6, state }) => ({ hsmId, eniIp, eniIpV6, state })),
  }
}

function detailOf(test: TestResult): string | undefined {
  if (test.outcome === 'passed') return undefined
  return test.outcome === 'skipped' ? test.reason : describeError(test.error)
}

/**
 * Returns an error's message, or only the code of a failed sign-in. That message names a profile,
 * which could identify the customer.
 */
function describeError({ code, message }: LockstepError): string {
  return code === 'AWS_SIGN_IN_FAILED' ? code : message
}

/**
 * Anonymizes every text. Equal objects become the same object, which YAML writes only once, so that
 * a person has less to read before sharing the report.
 */
function anonymizeReport(report: SelftestReport): SelftestReport {
  const anonymize = createAnonymizer()
  const objects = new Map<string, unknown>()
  return JSON.parse(JSON.stringify(report), (_, value) => {
    if (typeof value === 'string') return anonymize(value)
    return Array.isArray(value) ? value : getOrCreate(objects, JSON.stringify(value), () => value)
  })
}

import type { RegionCheck } from '../../check/result.js'
import { formatJson } from '../../common/printable.js'
import type { CheckDocument, CheckedFamily } from './document.js'

// The formats that feed alarms. The rules and alarms in deploy/ use these names.

/** One number about a family or a Region, under its name in Prometheus and in CloudWatch. */
interface Metric<Subject> {
  readonly prometheus: string
  readonly cloudWatch: string
  readonly unit: 'Count' | 'Seconds'
  readonly help: string
  /** It returns null if the check didn't see it. The metric is then left out, since 0 is green. */
  readonly read: (subject: Subject) => number | null
}

const FAMILY_METRICS: readonly Metric<CheckedFamily>[] = [
  {
    prometheus: 'lockstep_ready',
    cloudWatch: 'Ready',
    unit: 'Count',
    help: "1 if the family is ready, 0 if it isn't or couldn't be checked.",
    read: ({ state }) => Number(state === 'ready'),
  },
  {
    prometheus: 'lockstep_password_age_seconds',
    cloudWatch: 'PasswordAge',
    unit: 'Seconds',
    help: "The age of the family's oldest password.",
    read: ({ password }) => secondsOf(password?.ageMs ?? null),
  },
  {
    prometheus: 'lockstep_rotation_interval_seconds',
    cloudWatch: 'RotationInterval',
    unit: 'Seconds',
    help: 'The setting "every". Without it, no schedule rotates the family.',
    read: ({ password }) => secondsOf(password?.everyMs ?? null),
  },
  {
    prometheus: 'lockstep_password_overdue',
    cloudWatch: 'Overdue',
    unit: 'Count',
    help: '1 if the schedule should have replaced a password by now.',
    read: ({ password }) => (password === null ? null : Number(password.isOverdue)),
  },
  {
    prometheus: 'lockstep_rotation_open',
    cloudWatch: 'RotationOpen',
    unit: 'Count',
    help: '1 if a rotation is running, paused or stopped.',
    read: ({ password, rotation }) => {
      if (rotation !== null) return 1
      return password === null ? null : 0
    },
  },
]

const REGION_METRICS: readonly Metric<RegionCheck>[] = [
  {
    prometheus: 'lockstep_region_ready',
    cloudWatch: 'RegionReady',
    unit: 'Count',
    help: "1 if the Region is ready, 0 if it isn't or couldn't be checked.",
    // For a cold Region, 1 would be false, and 0 would raise an alarm.
    read: ({ state }) => (state === 'cold' ? null : Number(state === 'ready')),
  },
  {
    prometheus: 'lockstep_region_cold',
    cloudWatch: 'RegionCold',
    unit: 'Count',
    help: '1 if the Region is cold, and nothing is wrong there.',
    read: ({ state }) => (state === 'cold' ? 1 : null),
  },
]

const secondsOf = (ms: number | null): number | null => (ms === null ? null : Math.floor(ms / 1000))

/** Without a family, the source's ID tells one check from another. */
const nameOf = ({ family, regions }: CheckedFamily): string =>
  family ?? regions[0]?.clusters[0] ?? 'unnamed'

interface Sample {
  readonly labels?: Readonly<Record<string, string>>
  readonly value: number | null
}

/**
 * Returns Prometheus's text format, without a final newline. Samples have no timestamps, because
 * node_exporter and the Pushgateway refuse those.
 */
export const renderPrometheus = ({ checkedAt, families }: CheckDocument): string => {
  const ofFamilies = FAMILY_METRICS.flatMap(({ prometheus, help, read }) =>
    gauge(
      prometheus,
      help,
      families.map((family) => ({ labels: { family: nameOf(family) }, value: read(family) })),
    ),
  )
  const ofRegions = REGION_METRICS.flatMap(({ prometheus, help, read }) => {
    const samples = families.flatMap((family) =>
      family.regions.map((row) => ({
        labels: { family: nameOf(family), region: row.region },
        value: read(row),
      })),
    )
    return gauge(prometheus, help, samples)
  })
  return [
    ...gauge('lockstep_check_timestamp_seconds', 'When the check began.', [
      { value: secondsOf(Date.parse(checkedAt)) },
    ]),
    ...gauge(
      'lockstep_check_families',
      "How many families it reports, or 0 if it couldn't start.",
      [{ value: families.length }],
    ),
    ...ofFamilies,
    ...ofRegions,
  ].join('\n')
}

const gauge = (name: string, help: string, samples: readonly Sample[]): string[] => {
  const lines = samples
    .filter(({ value }) => value !== null)
    .map(({ labels = {}, value }) => `${name}${formatLabels(labels)} ${value}`)
  return lines.length === 0 ? [] : [`# HELP ${name} ${help}`, `# TYPE ${name} gauge`, ...lines]
}

/**
 * One odd name in lockstep.yaml must not make the metrics of all families unreadable. Two samples
 * with the same labels would, so different names stay different.
 */
const formatLabels = (labels: Readonly<Record<string, string>>): string => {
  const encode = (odd: string) => `%${odd.charCodeAt(0).toString(16).padStart(2, '0')}`
  const pairs = Object.entries(labels).map(
    ([name, value]) => `${name}="${value.replace(/[^\w-]/g, encode)}"`,
  )
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`
}

interface Measured {
  readonly name: string
  readonly unit: Metric<never>['unit']
  readonly value: number | null
}

const measure = <Subject>(metrics: readonly Metric<Subject>[], subject: Subject): Measured[] =>
  metrics.map(({ cloudWatch, unit, read }) => ({ name: cloudWatch, unit, value: read(subject) }))

/**
 * Returns CloudWatch's embedded metric format, without a final newline: a line for each family and
 * each of its Regions, and a last one that counts the families.
 */
export const renderEmf = ({ checkedAt, families }: CheckDocument): string => {
  const at = Date.parse(checkedAt)
  const events = families.flatMap((family) => {
    const Family = nameOf(family)
    const metrics = measure(FAMILY_METRICS, family)
    const regions = family.regions.map((row) =>
      logEvent(at, { Family, Region: row.region }, measure(REGION_METRICS, row)),
    )
    // `State` and `Why` are no metrics. They are for the person who searches the log.
    const ofFamily = { ...logEvent(at, { Family }, metrics), State: family.state, Why: family.why }
    return [ofFamily, ...regions]
  })
  const total = logEvent(at, {}, [{ name: 'Families', unit: 'Count', value: families.length }])
  return [...events, total].map((event) => formatJson(event).replace(/\n */g, '')).join('\n')
}

/** Source: Amazon CloudWatch User Guide, "Specification: Embedded metric format". */
const logEvent = (
  at: number,
  dimensions: Readonly<Record<string, string>>,
  metrics: readonly Measured[],
) => {
  const seen = metrics.filter(({ value }) => value !== null)
  const directive = {
    Namespace: 'Lockstep',
    Dimensions: [Object.keys(dimensions)],
    Metrics: seen.map(({ name, unit }) => ({ Name: name, Unit: unit })),
  }
  return {
    ...dimensions,
    ...Object.fromEntries(seen.map(({ name, value }) => [name, value])),
    _aws: { Timestamp: at, CloudWatchMetrics: [directive] },
  }
}

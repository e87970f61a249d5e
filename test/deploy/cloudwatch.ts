import { type Document, deployFile, stackOf } from './files.js'

// Our reading of how CloudWatch extracts embedded metrics, and evaluates the alarms on them.

const QUERY =
  /^SELECT (MIN|MAX)\((\w+)\) FROM SCHEMA\((\w+), (\w+)\) GROUP BY \4 ORDER BY \1\(\) (ASC|DESC)$/

/**
 * Returns the alarms of scheduler.yaml that these log lines put into alarm, each with its family.
 * It leaves out those on AWS's own metrics.
 * @param now milliseconds since 1970
 */
export const ringingAlarms = (lines: readonly string[], now: number): string[] => {
  const events = lines.map((line) => JSON.parse(line))
  return Object.values<Document>(stackOf(deployFile('scheduler.yaml')))
    .filter((resource) => resource?.AlarmName && resource.Namespace !== 'AWS/States')
    .flatMap((alarm) => {
      const seconds = (alarm.Period ?? alarm.Metrics[0].Period) * alarm.EvaluationPeriods
      const recent = events.filter(({ _aws }) => _aws.Timestamp > now - seconds * 1000)
      return alarm.Metrics ? ringingGroups(alarm, recent) : ringingMetric(alarm, recent)
    })
}

const ringingMetric = (alarm: Document, events: readonly Document[]): string[] => {
  const { AlarmName, Namespace, MetricName, TreatMissingData } = alarm
  const values = withMetric(events, Namespace, MetricName, '').map((event) => event[MetricName])
  if (values.length === 0 && TreatMissingData !== 'breaching') return []
  return values.every((value) => breaches(alarm, value)) ? [AlarmName] : []
}

const ringingGroups = (alarm: Document, events: readonly Document[]): string[] => {
  const [query, statistic, metric = '', namespace = '', dimension = ''] =
    QUERY.exec(alarm.Metrics[0].Expression) ?? []
  if (query === undefined) throw new Error(`can't read the query of ${alarm.AlarmName}`)
  const found = withMetric(events, namespace, metric, dimension)
  const groups = [...new Set(found.map((event) => event[dimension]))]
  return groups
    .filter((group) => {
      const values = found
        .filter((event) => event[dimension] === group)
        .map((event) => event[metric])
      return breaches(alarm, statistic === 'MIN' ? Math.min(...values) : Math.max(...values))
    })
    .map((group) => `${alarm.AlarmName} ${group}`)
}

const withMetric = (
  events: readonly Document[],
  namespace: string,
  metric: string,
  dimension: string,
) =>
  events.filter(({ _aws }) => {
    const [{ Namespace, Dimensions, Metrics }] = _aws.CloudWatchMetrics
    const hasMetric = Metrics.some(({ Name }: Document) => Name === metric)
    return hasMetric && Namespace === namespace && Dimensions[0].join() === dimension
  })

const breaches = ({ ComparisonOperator, Threshold }: Document, value: number): boolean =>
  ComparisonOperator === 'LessThanThreshold' ? value < Threshold : value > Threshold

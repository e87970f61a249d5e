import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import type { CheckDocument, CheckedFamily } from '../../src/cli/check/document.js'
import { renderEmf, renderPrometheus } from '../../src/cli/check/metrics.js'
import type { RotationId } from '../../src/common/ids.js'
import {
  brokenFamily,
  familyBehind,
  overdueFamily,
  readyFamily,
} from '../cli/check/checked-families.js'
import { projectPath } from '../helpers/lockstep.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { ringingAlarms } from './cloudwatch.js'
import { deployFile, testNeeding, valuesOf } from './files.js'

// The same stories for Prometheus and for CloudWatch, with the metrics that lockstep prints.

const newFolder = tempFolders()

const ledger = readyFamily('ledger')
const payments = readyFamily('payments')
const ready = [ledger, payments]
const notReady = [ledger, familyBehind('payments')]
const unknown = [ledger, brokenFamily('payments', 'a mistake')]
const overdue = [ledger, overdueFamily('payments')]
const withoutEvery = { changedAt: null, ageMs: null, everyMs: null, isOverdue: false }
const unscheduled = [ledger, { ...payments, password: withoutEvery }]
const rotationId = 'r-19700101-000000-abcd' as RotationId
const rotating = [
  ledger,
  { ...payments, rotation: { rotationId, state: 'running', since: '' } } as const,
]

/** The families of one check, or null if it didn't run. */
type Check = readonly CheckedFamily[] | null

interface Story {
  readonly name: string
  /** One every 30 minutes. The alarms are read just before the next one is due. */
  readonly checks: readonly Check[]
  readonly prometheus: readonly string[]
  readonly cloudWatch: readonly string[]
}

const times = (count: number, check: Check): Check[] => Array(count).fill(check)
const SILENT = { prometheus: [], cloudWatch: [] }
const NOT_READY = {
  prometheus: ['LockstepNotReady payments'],
  cloudWatch: ['lockstep-not-ready payments'],
}
const MISSING = { prometheus: ['LockstepCheckMissing'], cloudWatch: ['lockstep-check-missing'] }

const STORIES: readonly Story[] = [
  { name: 'all are ready', checks: times(4, ready), ...SILENT },
  { name: 'one check is bad', checks: [ready, ready, notReady], ...SILENT },
  { name: 'one check is missed', checks: [ready, ready, null], ...SILENT },
  { name: 'a family is not ready', checks: [ready, ...times(3, notReady)], ...NOT_READY },
  { name: "a family can't be checked", checks: [ready, ...times(3, unknown)], ...NOT_READY },
  { name: 'a family was repaired', checks: [...times(3, notReady), ready], ...SILENT },
  {
    name: 'a password is overdue',
    checks: [ready, ...times(3, overdue)],
    prometheus: ['LockstepNotReady payments', 'LockstepOverdue payments'],
    cloudWatch: ['lockstep-not-ready payments', 'lockstep-overdue payments'],
  },
  {
    name: 'a family has no "every"',
    checks: times(3, unscheduled),
    prometheus: ['LockstepNotScheduled payments'],
    // There, the daily task fails.
    cloudWatch: [],
  },
  { name: 'a rotation is running', checks: times(4, rotating), ...SILENT },
  {
    name: 'a rotation hangs',
    checks: times(13, rotating),
    prometheus: ['LockstepRotationOpen payments'],
    // There, the state machine's time limit ends it.
    cloudWatch: [],
  },
  { name: 'the schedule stops', checks: [ready, ...times(3, null)], ...MISSING },
  { name: 'the check never ran', checks: times(3, null), ...MISSING },
  { name: "the check can't start", checks: [ready, ...times(3, [])], ...MISSING },
]

const MINUTE_MS = 60_000

/** The document of each check, in a time that begins at 0. */
const documentsOf = (checks: readonly Check[]): (CheckDocument | null)[] =>
  checks.map((families, index) => {
    const checkedAt = new Date(index * 30 * MINUTE_MS).toISOString()
    return families && { schemaVersion: 1, checkedAt, families }
  })

const lastMinute = (checks: readonly Check[]): number => checks.length * 30 - 1

test.each(STORIES)('if $name, CloudWatch rings $cloudWatch', ({ checks, cloudWatch }) => {
  const lines = documentsOf(checks)
    .filter((document) => document !== null)
    .flatMap((document) => renderEmf(document).split('\n'))
  expect(ringingAlarms(lines, lastMinute(checks) * MINUTE_MS)).toEqual(cloudWatch)
})

/** What Prometheus scrapes each minute. The last metrics stay until a check replaces them. */
const seriesOf = (checks: readonly Check[]) => {
  let latest = new Map<string, string>()
  const scraped = documentsOf(checks).map((document) => {
    if (document === null) return latest
    const samples = renderPrometheus(document).matchAll(/^(lockstep\S+) (\d+)$/gm)
    latest = new Map([...samples].map(([, series = '', value = '']) => [series, value]))
    return latest
  })
  const names = new Set(scraped.flatMap((samples) => [...samples.keys()]))
  return [...names].map((series) => ({
    series,
    values: scraped.flatMap((samples) => Array(30).fill(samples.get(series) ?? 'stale')).join(' '),
  }))
}

const TIMER = 'node_systemd_timer_last_trigger_seconds{name="lockstep-rotate.timer"}'
const FAILED = 'node_systemd_unit_state{name="lockstep-rotate.service",state="failed"}'
const SCHEDULED = 'kube_cronjob_status_last_schedule_time{cronjob="lockstep-rotate"}'
const SUCCEEDED = 'kube_cronjob_status_last_successful_time{cronjob="lockstep-rotate"}'
const ACTIVE = 'kube_cronjob_status_active{cronjob="lockstep-rotate"}'

/** What systemd or Kubernetes says about the rotation's job. The values last for a whole story. */
type JobMetrics = Readonly<Record<string, number>>

const hoursAgo = (hours: number): number => -hours * 3600

/** Each begins at 0 and lasts half an hour, in which all families are ready. */
const JOB_STORIES: readonly (readonly [name: string, job: JobMetrics, alerts: string[]])[] = [
  ['the timer elapsed yesterday', { [TIMER]: hoursAgo(24), [FAILED]: 0 }, []],
  ['the timer is disabled', { [TIMER]: hoursAgo(26), [FAILED]: 0 }, ['LockstepRotateMissing']],
  ['the service failed', { [TIMER]: 0, [FAILED]: 1 }, ['LockstepRotateFailed']],
  ['the Job succeeded', { [SCHEDULED]: hoursAgo(24), [SUCCEEDED]: hoursAgo(23), [ACTIVE]: 0 }, []],
  ['the Job is running', { [SCHEDULED]: 0, [SUCCEEDED]: hoursAgo(23), [ACTIVE]: 1 }, []],
  [
    'the Job failed',
    { [SCHEDULED]: 0, [SUCCEEDED]: hoursAgo(23), [ACTIVE]: 0 },
    ['LockstepRotateFailed'],
  ],
  ['the first Job failed', { [SCHEDULED]: 0, [ACTIVE]: 0 }, ['LockstepRotateFailed']],
  [
    'the CronJob is suspended',
    { [SCHEDULED]: hoursAgo(26), [SUCCEEDED]: hoursAgo(25), [ACTIVE]: 0 },
    ['LockstepRotateMissing'],
  ],
  ['nothing reports the job', {}, ['LockstepRotateMissing']],
]

const promtoolTest = ({ name, checks, prometheus }: Omit<Story, 'cloudWatch'>, job: JobMetrics) => {
  const firing = prometheus.map((alert) => {
    const [alertname, family] = alert.split(' ')
    const ofFamily = family === undefined ? '' : `,family="${family}"`
    return { labels: `{alertname="${alertname}"${ofFamily}}`, value: 1 }
  })
  const ofJob = Object.entries(job).map(([series, value]) => ({
    series,
    values: `${value}+0x${lastMinute(checks)}`,
  }))
  const expr = 'count by (alertname, family) (ALERTS{alertstate="firing"})'
  return {
    name,
    interval: '1m',
    input_series: [...seriesOf(checks), ...ofJob],
    promql_expr_test: [{ expr, eval_time: `${lastMinute(checks)}m`, exp_samples: firing }],
  }
}

testNeeding('promtool')('promtool fires the alerts of each story, and no others', async () => {
  const file = join(await newFolder(), 'stories.json')
  const rules = projectPath('deploy/prometheus-rules.yaml')
  const tests = [
    ...STORIES.map((story) => promtoolTest(story, { [TIMER]: 0 })),
    ...JOB_STORIES.map(([name, job, prometheus]) =>
      promtoolTest({ name, checks: [ready], prometheus }, job),
    ),
  ]
  writeFileSync(file, JSON.stringify({ rule_files: [rules], tests }))
  const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', file], {
    encoding: 'utf8',
  })
  expect(stdout + stderr).not.toContain('FAILED')
  expect(status).toBe(0)
})

test("only exit code 0 is a success of the rotation's service", () => {
  expect(valuesOf(deployFile('lockstep-rotate.service'), 'SuccessExitStatus=')).toEqual([])
})

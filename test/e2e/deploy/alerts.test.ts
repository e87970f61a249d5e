// Prometheus's rules, of the chart and of the units, evaluated by promtool. A series has a value
// for each minute, in promtool's notation, and checks report at minutes 0, 30, 60 and so on.
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect } from '@jest/globals'
import { parse } from 'yaml'
import { testWith } from '../../harness/installed.js'
import { tempFolders } from '../../harness/temp-folder.js'
import { renderChart, WITH_ALERTS } from './chart.js'
import { readDeployFile, runTool } from './job.js'

/** The minute in which a case ends, unless it has its own `end`. */
const END = 150
const RELEASE = 'helm_namespace="default",helm_release="lockstep"'
const CHECKED = checkSeries('check_timestamp_seconds')
const EU = 'hsm_region="eu-west-1"'
const NEW_POD = 'pod="new"'

/**
 * The values of some series, and all that must fire, each from one minute to another without a gap.
 */
interface AlertCase {
  readonly end?: number
  readonly series: Record<string, string>
  readonly fires: [alert: string, severity: 'critical' | 'warning', from: number, to: number][]
}

const CHECK_CASES: Record<string, AlertCase> = {
  'one bad check fires nothing': {
    series: {
      [checkSeries('needs_attention')]: '1x29 0x120',
      [checkSeries('keys_differ')]: '1x29 0x120',
      [checkSeries('region_stopped', EU)]: '1x29 0x120',
    },
    fires: [],
  },
  'two bad checks page only for a stopped Region, until a good one': {
    series: {
      [checkSeries('needs_attention')]: '1x59 0x90',
      [checkSeries('keys_differ')]: '1x59 0x90',
      [checkSeries('region_stopped', EU)]: '1x59 0x90',
    },
    fires: [
      ['LockstepNotReady', 'warning', 37, 59],
      ['LockstepKeysDiffer', 'warning', 37, 59],
      ['LockstepStopped', 'critical', 37, 59],
    ],
  },
  'Regions that are stopped in turn fire nothing': {
    series: {
      [checkSeries('region_stopped', 'hsm_region="us-east-1"')]: '1x29 0x120',
      [checkSeries('region_stopped', EU)]: '0x29 1x29 0x90',
    },
    fires: [],
  },
  "a refusal pages at once, and goes on while checks can't tell": {
    series: { [checkSeries('region_works', EU)]: '0x29 stale _x89 1x30' },
    fires: [['LockstepNotWorking', 'critical', 0, 119]],
  },
  'a failover ends the pages of the lost Region': {
    series: {
      [checkSeries('region_works', EU)]: '0x29 stale',
      [checkSeries('region_stopped', EU)]: '1x59 stale',
      [checkSeries('region_in_service', EU)]: '1x59 0x90',
    },
    fires: [
      ['LockstepNotWorking', 'critical', 0, 59],
      ['LockstepStopped', 'critical', 37, 59],
    ],
  },
  'a change that is open for seven hours warns, until it has ended': {
    series: { [checkSeries('rotation_open')]: '1x449 0x30' },
    fires: [['LockstepChangeOpen', 'warning', 420, 449]],
    end: 480,
  },
  'a job that takes all of its six hours fires nothing': {
    series: { [checkSeries('rotation_open')]: '1x389 0x90' },
    fires: [],
    end: 480,
  },
  'a failover warns after a day, until the failback': {
    series: { [checkSeries('failover_age_seconds')]: '85000x29 86800x29 0x90' },
    fires: [['LockstepFailedOver', 'warning', 30, 59]],
  },
  "a new Pushgateway pod doesn't end an alert": {
    series: {
      [checkSeries('needs_attention')]: '1x60 stale',
      [checkSeries('needs_attention', NEW_POD)]: '_x90 1x60',
    },
    fires: [['LockstepNotReady', 'warning', 37, END]],
  },
  'a new Pushgateway pod during a healthy rotation fires nothing': {
    series: {
      [checkSeries('region_stopped', EU)]: '1x28 stale',
      [checkSeries('region_stopped', EU, NEW_POD)]: '_x30 0x120',
      [CHECKED]: '0x28 stale',
      [checkSeries('check_timestamp_seconds', NEW_POD)]: '_x30 1800+60x120',
    },
    fires: [],
  },
  'a fresh install fires nothing while it waits for its first check': {
    series: { [CHECKED]: '_x33 1980+60x120' },
    fires: [],
  },
  'an install whose checks never report warns': {
    series: { [CHECKED]: '_' },
    fires: [['LockstepCheckMissing', 'warning', 37, END]],
  },
  "a family whose checks stop warns, although another one's go on": {
    series: { [CHECKED.replace('payments', 'signing')]: '0x150' },
    fires: [['LockstepCheckMissing', 'warning', 98, END]],
  },
  'checks that stop warn, also once their metrics are gone': {
    series: { [CHECKED]: '0x110 stale' },
    fires: [['LockstepCheckMissing', 'warning', 98, END]],
  },
}

const FAILED_JOB = {
  [cronJobSeries('status_last_schedule_time')]: '5x150',
  [cronJobSeries('status_active')]: '1x9 0x140',
}

const CHART_CASES: Record<string, AlertCase> = {
  "another release's metrics fire nothing, and hide nothing": {
    series: {
      [CHECKED]: '0x150',
      [CHECKED.replace('default', 'other')]: '0+60x150',
      [checkSeries('region_works', EU).replace('default', 'other')]: '0x150',
      [checkSeries('needs_attention').replace('"lockstep"', '"other"')]: '1x150',
    },
    fires: [['LockstepCheckMissing', 'warning', 98, END]],
  },
  'a job that succeeds fires nothing': {
    series: { ...FAILED_JOB, [cronJobSeries('status_last_successful_time')]: '1x9 6x140' },
    fires: [],
  },
  'a failed job pages until the next one has succeeded': {
    series: {
      ...FAILED_JOB,
      [cronJobSeries('status_active')]: '1x9 0x29 1x29 0x80',
      [cronJobSeries('status_last_successful_time')]: '1x69 6x80',
    },
    fires: [['LockstepJobFailed', 'critical', 15, 69]],
  },
  "a CronJob that is installed again doesn't inherit the failure": {
    series: { ...FAILED_JOB, [cronJobSeries('status_last_schedule_time')]: '5x29 stale' },
    fires: [['LockstepJobFailed', 'critical', 15, 29]],
  },
  'a first job that fails pages until it is suspended': {
    series: { ...FAILED_JOB, [cronJobSeries('spec_suspend')]: '0x29 1x29 stale' },
    fires: [['LockstepJobFailed', 'critical', 15, 29]],
  },
}

const UNIT_CASES: Record<string, AlertCase> = {
  'a failed job pages while the next one runs, until systemd forgets it': {
    series: {
      [unitSeries('rotate', 'failed')]: '0x9 1x29 0x29 1x29 stale',
      [unitSeries('rotate', 'activating')]: '1x9 0x29 1x29 0x29 stale',
      [unitSeries('check', 'inactive')]: '1x150',
    },
    fires: [['LockstepJobFailed', 'critical', 10, 99]],
  },
}

const newFolder = tempFolders()

describe("the chart's rules", () => {
  for (const [name, alertCase] of Object.entries({ ...CHECK_CASES, ...CHART_CASES }))
    testWith(['helm', 'promtool'], name, async () => {
      await expectToFire((await renderChart(WITH_ALERTS)).rule.spec, alertCase)
    })

  testWith('helm', "a severity among the alerts' labels replaces only critical", async () => {
    const prometheusRule = { enabled: true, alertLabels: { severity: 'page' } }
    const { rule } = await renderChart({ ...WITH_ALERTS, prometheusRule })
    const severities = JSON.stringify(rule).match(/(?<="severity":")\w+/g)
    expect(new Set(severities)).toEqual(new Set(['page', 'warning']))
  })
})

describe("the units' rules", () => {
  for (const [name, alertCase] of Object.entries({ ...CHECK_CASES, ...UNIT_CASES }))
    testWith('promtool', name, async () => {
      await expectToFire(parse(readDeployFile('systemd/alerts.yaml')), alertCase)
    })
})

testWith(
  'helm',
  "the units' rules are the chart's, except for its release and its job",
  async () => {
    const chartRules = (await renderChart(WITH_ALERTS)).rule.spec.groups[0].rules
    const unitRules = parse(readDeployFile('systemd/alerts.yaml')).groups[0].rules
    for (const rule of chartRules) {
      rule.expr = rule.expr.replaceAll(/\{helm_.*?\}/g, '')
      rule.labels = { severity: rule.labels.severity }
    }
    const isShared = ({ alert }: { alert: string }) => alert !== 'LockstepJobFailed'
    expect(unitRules.filter(isShared)).toEqual(chartRules.filter(isShared))
  },
)

testWith(
  'promtool',
  "a page names the family and its Region, and not the scraped host's",
  async () => {
    const alert = {
      exp_labels: { severity: 'critical', family: 'payments', hsm_region: 'eu-west-1' },
      exp_annotations: {
        summary: 'eu-west-1 refuses the password of payments',
        description: 'To see what to do, run: lockstep check payments',
      },
    }
    await expectToPass(parse(readDeployFile('systemd/alerts.yaml')), {
      interval: '1m',
      input_series: [
        { series: checkSeries('region_works', 'hsm_region="us-east-1"'), values: '1' },
        { series: checkSeries('region_works', EU, 'region="us-east-1"'), values: '0' },
      ],
      alert_rule_test: [{ alertname: 'LockstepNotWorking', eval_time: '1m', exp_alerts: [alert] }],
    })
  },
)

function checkSeries(metric: string, ...labels: string[]): string {
  return `lockstep_${metric}{${[RELEASE, 'family="payments"', ...labels].join()}}`
}

function cronJobSeries(metric: string): string {
  return `kube_cronjob_${metric}{namespace="default",cronjob="lockstep-rotate"}`
}

function unitSeries(job: string, state: string): string {
  return `node_systemd_unit_state{name="lockstep-${job}.service",state="${state}"}`
}

/**
 * Checks that exactly a case's alerts fire. Unless its series say otherwise, the checks report on
 * time.
 */
async function expectToFire(rules: object, { series, fires, end = END }: AlertCase): Promise<void> {
  /**
   * Returns a query for promtool that expects one value for each alert. If an alert had changed its
   * labels midway, each part would be shorter than the whole.
   */
  function query(expr: string, valueFor: (from: number, to: number) => number) {
    return {
      expr: `max by (alertname, severity) (${expr})`,
      eval_time: `${end}m`,
      exp_samples: fires.map(([alert, severity, from, to]) => ({
        labels: `{alertname="${alert}",severity="${severity}"}`,
        value: valueFor(from, to),
      })),
    }
  }
  const firing = 'ALERTS{alertstate="firing"}'
  const input = Object.entries({ [CHECKED]: `0+60x${end}`, ...series })
  const test = {
    interval: '1m',
    input_series: input.map(([name, values]) => ({ series: name, values })),
    promql_expr_test: [
      query(`min_over_time(timestamp(${firing})[1d:1m]) / 60`, (from) => from),
      query(`count_over_time(${firing}[1d])`, (from, to) => to - from + 1),
    ],
  }
  await expectToPass(rules, test)
}

/** Runs one test in the format of `promtool test rules`. */
async function expectToPass(rules: object, test: object): Promise<void> {
  const cwd = await newFolder()
  await writeFile(join(cwd, 'rules.yaml'), JSON.stringify(rules))
  await writeFile(
    join(cwd, 'test.yaml'),
    JSON.stringify({ rule_files: ['rules.yaml'], tests: [test] }),
  )
  expect(await runTool('promtool', ['test', 'rules', 'test.yaml'], { cwd })).toContain('SUCCESS')
}

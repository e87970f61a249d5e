// The chart of deploy/helm, on a kube-apiserver. No kubelet runs, so `runJob` plays its containers.
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, expect } from '@jest/globals'
import { parse, parseAllDocuments } from 'yaml'
import { PASSWORDS, Site } from '../e2e/site.js'
import { testWith } from '../helpers/installed.js'
import { projectPath } from '../helpers/project.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { ADMIN_TOKEN, KubeApi } from '../recipes/kube-api.js'
import { blockOf } from '../recipes/page.js'
import { CA_CERTIFICATE, readDeployFile, runJob, runTool } from './job.js'
import { planJobs, TOFU } from './module.js'
import { startRecorder } from './recorder.js'

const CHART = projectPath('deploy/helm')
const REQUIRED = {
  settings: readDeployFile('lockstep.yaml'),
  caCertificate: CA_CERTIFICATE,
  slot: 1,
  image: { repository: 'example.com/lockstep', digest: `sha256:${'0'.repeat(64)}` },
}
const WITH_ALERTS = {
  check: { pushgateway: 'http://pushgateway:9091' },
  prometheusRule: { enabled: true, labels: { release: 'prometheus' } },
}

/** The Prometheus Operator's own definition isn't at hand, so this one keeps any field. */
const RULE_DEFINITION = {
  metadata: { name: 'prometheusrules.monitoring.coreos.com' },
  spec: {
    group: 'monitoring.coreos.com',
    scope: 'Namespaced',
    names: { kind: 'PrometheusRule', plural: 'prometheusrules' },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: {
          openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
        },
      },
    ],
  },
}

const newFolder = tempFolders()
const api = new KubeApi()
afterAll(() => api.stop())

testWith(
  ['helm', 'kubectl', 'kube-apiserver', 'etcd'],
  'the chart installs, upgrades and rehearses without a warning in a restricted namespace',
  async () => {
    const folder = await newFolder()
    await api.start(folder)
    await api.call(
      'POST',
      '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
      RULE_DEFINITION,
    )
    const labels = { 'pod-security.kubernetes.io/warn': 'restricted' }
    await api.call('POST', '/api/v1/namespaces', { metadata: { name: 'lockstep', labels } })
    const env = { HOME: folder, KUBECONFIG: await writeKubeconfig(folder) }

    function install(values: object): Promise<string> {
      const args = ['upgrade', '--install', 'lockstep', CHART, '-n', 'lockstep', '--values', '-']
      return runTool('helm', args, { env, stdin: JSON.stringify({ ...REQUIRED, ...values }) })
    }
    await install({})
    await install({
      ...WITH_ALERTS,
      rotate: { suspend: false, serviceAccount: { annotations: { role: 'mine' } } },
      commonLabels: { team: 'keys' },
      podLabels: { tier: 'jobs' },
      podAnnotations: { owner: 'keys' },
      env: [{ name: 'HTTPS_PROXY', value: 'http://proxy:3128' }],
      volumes: [{ name: 'hooks', configMap: { name: 'hooks' } }],
      volumeMounts: [{ name: 'hooks', mountPath: '/hooks' }],
      imagePullSecrets: [{ name: 'registry' }],
      tolerations: [{ operator: 'Exists' }],
      priorityClassName: 'high',
    })
    const { data } = await api.call('GET', '/api/v1/namespaces/lockstep/configmaps/lockstep')
    expect(data.LOCKSTEP_SETTINGS).toBe(REQUIRED.settings)

    const rehearsal = blockOf('With Helm', 'sh', { page: 'docs/production.md', index: 1 })
    const twice = `${rehearsal.replace(/^kubectl .*logs.*/m, '')}\n`.repeat(2)
    await runTool('bash', ['-eo', 'pipefail', '-c', twice], { env })
    const job = await api.call('GET', '/apis/batch/v1/namespaces/lockstep/jobs/rehearsal')
    expect(job.spec.template.spec).toMatchObject({
      serviceAccountName: 'lockstep-rotate',
      containers: [{ args: ['lockstep', 'repair', 'payments', '--restart', '--yes'] }],
    })
  },
)

testWith('helm', 'a missing or mistyped value is refused by name', async () => {
  const mistakes: [object, RegExp][] = [
    [{ slot: null }, /Set slot/],
    [{ settings: 'lockstep.yaml' }, /--set-file settings/],
    [{ caCertificate: `${CA_CERTIFICATE}-----BEGIN PRIVATE KEY-----` }, /without a private key/],
    [{ image: { repository: 'example.com/lockstep' } }, /Set image.digest/],
    [{ rotate: { suspended: false } }, /suspended/],
    [{ check: { intervalMinutes: 7 } }, /intervalMinutes/],
    [{ prometheusRule: { enabled: true } }, /needs check.pushgateway/],
  ]
  for (const [values, message] of mistakes) await expect(render(values)).rejects.toThrow(message)
})

testWith(
  ['helm', ...TOFU],
  "no two slots' jobs start in the same minute, and the chart has the minutes of the jobs on ECS",
  async () => {
    const intervals = [10, 30, 60]
    const choices = intervals.flatMap((interval) =>
      [1, 2, 3, 4, 5].map((slot) => ({ slot, interval })),
    )
    const plans = await planJobs(await newFolder(), choices)
    const starts: string[] = []
    for (const [index, { slot, interval }] of choices.entries()) {
      const jobs = await render({ slot, check: { intervalMinutes: interval } })
      for (const job of ['check', 'rotate'] as const) {
        const [minutes, hour, ...days] = jobs[job].spec.schedule.split(' ')
        expect([hour, ...days]).toEqual([job === 'check' ? '*' : '3', '*', '*', '*'])
        const onEcs = plans[index]?.[`aws_scheduler_schedule lockstep-${job}`]
        expect(onEcs.schedule_expression).toBe(`cron(${minutes} ${hour} * * ? *)`)
        const own: string[] = minutes.split(',')
        expect(own).toHaveLength(job === 'check' ? 60 / interval : 1)
        starts.push(...own.map((minute) => `minute ${minute} with the interval ${interval}`))
      }
    }
    expect([...new Set(starts)]).toEqual(starts)
  },
)

testWith(
  ['helm', 'promtool'],
  "the alerts are systemd's, and one fires if the last job has failed",
  async () => {
    const { rule } = await render(WITH_ALERTS)
    const [ofChart, ofUnits] = [rule.spec, parse(readDeployFile('systemd/alerts.yaml'))].map(
      ({ groups }) => groups[0].rules.slice(0, -1),
    )
    expect(ofChart).toEqual(ofUnits)

    function scene(name: string, values: Record<string, string>, alerts: number) {
      const series = Object.entries(values).map(([metric, value]) => ({
        series: `kube_cronjob_status_${metric}{namespace="default",cronjob="lockstep-rotate"}`,
        values: `${value}+0x20`,
      }))
      const expr = 'count(ALERTS{alertname="LockstepJobFailed",alertstate="firing"}) or vector(0)'
      const expected = { expr, eval_time: '20m', exp_samples: [{ labels: '{}', value: alerts }] }
      return { name, interval: '1m', input_series: series, promql_expr_test: [expected] }
    }
    const tests = [
      scene('succeeded', { last_schedule_time: '5', last_successful_time: '6', active: '0' }, 0),
      scene('running', { last_schedule_time: '5', last_successful_time: '1', active: '1' }, 0),
      scene('failed', { last_schedule_time: '5', last_successful_time: '1', active: '0' }, 1),
      scene('never succeeded', { last_schedule_time: '5', active: '0' }, 1),
    ]
    const cwd = await newFolder()
    await writeFile(join(cwd, 'rules.yaml'), JSON.stringify(rule.spec))
    await writeFile(join(cwd, 'tests.yaml'), JSON.stringify({ rule_files: ['rules.yaml'], tests }))
    expect(await runTool('promtool', ['test', 'rules', 'tests.yaml'], { cwd })).toContain('SUCCESS')
  },
)

testWith(
  ['helm', 'curl', 'tini'],
  'the jobs rotate, lose a race quietly, and push every metric of the alerts',
  async () => {
    // While the first job has the family, its hook starts a second one.
    const second = 'tini -e 5 -- lockstep rotate start --all --due --yes 2>&1 | grep "in use by"'
    await using site = await Site.open('cloudhsm-cli', { every: '90d', 'after-change': second })
    const gateway = await startRecorder(site.fleet.ready.endpoint, '')
    const settings = await site.read('lockstep.yaml')
    const chart = await render({ ...WITH_ALERTS, settings, check: { pushgateway: gateway.url } })
    const env = { ...site.fleet.env, ...chart.config.data, ADMIN: PASSWORDS.admin }
    try {
      for (const { spec } of [chart.rotate, chart.check]) {
        const { command = ['entrypoint.sh'], args } =
          spec.jobTemplate.spec.template.spec.containers[0]
        expect(await runJob(await newFolder(), [...command, ...args], env)).toMatchObject({
          exitCode: 0,
        })
      }
    } finally {
      gateway.stop()
    }
    expect(
      chart.rotate.spec.jobTemplate.spec.template.spec.containers[0].command.join(' '),
    ).toMatch(/^tini -e 5 --/)
    expect((await site.passwords()).hsms).toEqual(['other', 'other'])
    for (const [name] of JSON.stringify(chart.rule).matchAll(/lockstep_\w+/g))
      expect(gateway.pushes[0]).toContain(`\n${name}{family="payments"`)
  },
)

/** Renders the chart with its required values and these, and returns its objects. */
async function render(values: object) {
  const stdin = JSON.stringify({ ...REQUIRED, ...values })
  const text = await runTool('helm', ['template', 'lockstep', CHART, '--values', '-'], { stdin })
  const objects = parseAllDocuments(text).map((document) => document.toJS())
  function find(kind: string, name: string) {
    return objects.find((one) => one.kind === kind && one.metadata.name === name)
  }
  return {
    config: find('ConfigMap', 'lockstep'),
    check: find('CronJob', 'lockstep-check'),
    rotate: find('CronJob', 'lockstep-rotate'),
    rule: find('PrometheusRule', 'lockstep'),
  }
}

async function writeKubeconfig(folder: string): Promise<string> {
  const cluster = { server: api.url, 'certificate-authority-data': api.certificate }
  const kubeconfig = {
    clusters: [{ name: 'test', cluster }],
    users: [{ name: 'admin', user: { token: ADMIN_TOKEN } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
    'current-context': 'test',
  }
  const path = join(folder, 'kubeconfig')
  await writeFile(path, JSON.stringify(kubeconfig), { mode: 0o600 })
  return path
}

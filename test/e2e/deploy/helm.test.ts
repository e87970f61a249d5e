// The chart of deploy/helm, on a kube-apiserver. No kubelet runs, so `runJob` plays its containers.
import { cp, mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, expect } from '@jest/globals'
import { blockOf } from '../../docs/code-blocks.js'
import { testWith } from '../../harness/installed.js'
import { projectPath } from '../../harness/project.js'
import { claimAddress, startServer } from '../../harness/servers.js'
import { tempFolders } from '../../harness/temp-folder.js'
import { PASSWORDS, Workspace } from '../../harness/workspace.js'
import { ADMIN_TOKEN, KubeApi } from '../recipes/kube-api.js'
import { CHART, REQUIRED_VALUES, renderChart, WITH_ALERTS } from './chart.js'
import { CA_CERTIFICATE, runJob, runTool } from './job.js'
import { planJobs, TOFU } from './module.js'

const GUIDE = { page: 'docs/production-eks.md' }

/**
 * A definition of the kind PrometheusRule that keeps any field. The Prometheus Operator's own isn't
 * at hand.
 */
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
  ['helm', 'jq', 'kubectl', 'kube-apiserver', 'etcd'],
  'the chart installs, upgrades and starts a job without a warning in a restricted namespace',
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
    const env = { HOME: folder, REGION: 'test', KUBECONFIG: await writeKubeconfig(folder) }

    function install(values: object): Promise<string> {
      const args = ['upgrade', '--install', 'lockstep', CHART, '-n', 'lockstep', '--values', '-']
      return runTool('helm', args, {
        env,
        stdin: JSON.stringify({ ...REQUIRED_VALUES, ...values }),
      })
    }
    const cwd = await newFolder()
    await cp(projectPath('deploy'), cwd, { recursive: true })
    await writeFile(join(cwd, 'customerCA.crt'), CA_CERTIFICATE)
    await mkdir(join(cwd, 'values'))
    const printed = blockOf('6. Start the checks', 'yaml', GUIDE).replace('DIGEST', '0'.repeat(64))
    for (const region of ['lost', 'test'])
      await writeFile(join(cwd, `values/${region}.yaml`), printed)
    await expect(runTool('./upgrade-chart.sh', [], { cwd, env })).rejects.toThrow(
      /exited with 1.*failed in: lost\..*deployed/s,
    )
    await install({
      ...WITH_ALERTS,
      rotate: { suspend: false, serviceAccount: { annotations: { role: 'mine' } } },
      clientTlsSecret: 'hsm-client',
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
    expect(data.LOCKSTEP_SETTINGS).toBe(REQUIRED_VALUES.settings)

    /**
     * Runs the guide's rotation. No pod runs here, so the shell code `getPods` stands in for
     * `kubectl get pods`.
     */
    function rotate(getPods: string): Promise<string> {
      const kubectl = `case "$5 $6" in 'get pods') ${getPods} ;; logs*) ;; *) command kubectl "$@" ;; esac`
      const rotation = blockOf('11. Watch the first rotation', 'sh', {
        page: 'docs/production.md',
        index: 1,
      })
      return runTool('bash', ['-ec', `kubectl() { ${kubectl}; }; export -f kubectl; ${rotation}`], {
        cwd,
        env,
      })
    }
    const jobs = '/apis/batch/v1/namespaces/lockstep/jobs'
    await expect(rotate('mkdir killed && kill $$; echo Pending')).rejects.toThrow("hasn't started")
    expect((await api.call('GET', jobs)).items).toEqual([])
    await expect(rotate('echo Failed')).rejects.toThrow(/exited with 1.*has failed/s)
    await rotate('echo Succeeded')
    const [job] = (await api.call('GET', jobs)).items
    expect(job.spec.template.spec).toMatchObject({
      serviceAccountName: 'lockstep-rotate',
      containers: [{ args: ['lockstep', 'rotate', 'start', 'payments', '--yes'] }],
    })
    expect(job.spec.template.spec.containers[0].env).toMatchObject([
      { name: 'LOCKSTEP_CLIENT_CERTIFICATE', valueFrom: { secretKeyRef: { key: 'tls.crt' } } },
      { name: 'LOCKSTEP_CLIENT_KEY', valueFrom: { secretKeyRef: { key: 'tls.key' } } },
      { name: 'HTTPS_PROXY' },
    ])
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
  for (const [values, message] of mistakes)
    await expect(renderChart(values)).rejects.toThrow(message)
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
      const jobs = await renderChart({ slot, check: { intervalMinutes: interval } })
      for (const job of ['check', 'rotate'] as const) {
        const [minutes, hour, ...days] = jobs[job].spec.schedule.split(' ')
        expect({ hour, days }).toEqual({ hour: job === 'check' ? '*' : '3', days: ['*', '*', '*'] })
        const onEcs = plans[index]?.[`aws_scheduler_schedule lockstep-${job}`]
        expect(onEcs.schedule_expression).toBe(`cron(${minutes} ${hour} * * ? *)`)
        const startMinutes: string[] = minutes.split(',')
        expect(startMinutes).toHaveLength(job === 'check' ? 60 / interval : 1)
        starts.push(
          ...startMinutes.map((minute) => `minute ${minute} with the interval ${interval}`),
        )
      }
    }
    expect([...new Set(starts)]).toEqual(starts)
  },
)

testWith(
  ['helm', 'curl', 'tini', 'prometheus-pushgateway'],
  "the jobs rotate and lose a race quietly, and a Pushgateway keeps what each release's alerts select",
  async () => {
    // While the first job has the family, its hook starts a second one.
    const second = 'tini -e 5 -- lockstep rotate start --all --due --yes 2>&1 | grep "in use by"'
    await using workspace = await Workspace.open('cloudhsm-cli', {
      every: '90d',
      'after-change': second,
    })
    await using address = await claimAddress()
    const flags = [`--web.listen-address=${address.host}:9091`, '--persistence.file=']
    await using _gateway = await startServer('prometheus-pushgateway', flags, /Listening on/)
    const pushgateway = `http://${address.host}:9091`
    const values = {
      ...WITH_ALERTS,
      settings: await workspace.read('lockstep.yaml'),
      check: { pushgateway },
    }
    const [production, staging] = [
      await renderChart(values, 'production'),
      await renderChart(values, 'staging'),
    ]

    const env = { ...workspace.fleet.env, ...production.config.data, ADMIN: PASSWORDS.admin }
    const lines = [production.rotate, production.check, staging.check].map(({ spec }) => {
      const { command = ['entrypoint.sh'], args } =
        spec.jobTemplate.spec.template.spec.containers[0]
      return [...command, ...args]
    })
    for (const line of lines)
      expect(await runJob(await newFolder(), line, env)).toMatchObject({ exitCode: 0 })
    expect(lines[0]?.join(' ')).toMatch(/^tini -e 5 --/)
    expect((await workspace.passwords()).hsms).toEqual(['other', 'other'])

    const metrics = await (await fetch(`${pushgateway}/metrics`)).text()
    const selectors: string[] = [production, staging]
      .flatMap(({ rule }) => rule.spec.groups[0].rules)
      .flatMap(({ expr }) => expr.match(/lockstep_\w+\{[^}]*/g) ?? [])
    expect(new Set(selectors).size).toBe(16)
    for (const selector of selectors)
      expect(metrics).toContain(selector.replace('{', '{family="payments",').replace(' ', ''))
  },
)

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

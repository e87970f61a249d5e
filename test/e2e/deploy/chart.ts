// Renders the chart of deploy/helm.
import { parseAllDocuments } from 'yaml'
import { projectPath } from '../../harness/project.js'
import { CA_CERTIFICATE, readDeployFile, runTool } from './job.js'

export const CHART = projectPath('deploy/helm')
export const REQUIRED = {
  settings: readDeployFile('lockstep.yaml'),
  caCertificate: CA_CERTIFICATE,
  slot: 1,
  image: { repository: 'example.com/lockstep', digest: `sha256:${'0'.repeat(64)}` },
}
export const WITH_ALERTS = {
  check: { pushgateway: 'http://pushgateway:9091' },
  prometheusRule: { enabled: true, labels: { release: 'prometheus' } },
}

/** Renders the chart with its required values and these, and returns its objects. */
export async function render(values: object, namespace = 'default') {
  const stdin = JSON.stringify({ ...REQUIRED, ...values })
  const text = await runTool(
    'helm',
    ['template', 'lockstep', CHART, '-n', namespace, '--values', '-'],
    { stdin },
  )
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

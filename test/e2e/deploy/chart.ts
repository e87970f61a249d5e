// Renders the chart of deploy/helm.
import { parseAllDocuments } from 'yaml'
import { projectPath } from '../../harness/project.js'
import { CA_CERTIFICATE, readDeployFile, runTool } from './job.js'

/** The chart's folder. */
export const CHART = projectPath('deploy/helm')
/** The values without which the chart doesn't render. */
export const REQUIRED_VALUES = {
  settings: readDeployFile('lockstep.yaml'),
  caCertificate: CA_CERTIFICATE,
  slot: 1,
  image: { repository: 'example.com/lockstep', digest: `sha256:${'0'.repeat(64)}` },
}
/** The values that turn on the chart's rules for Prometheus. */
export const WITH_ALERTS = {
  check: { pushgateway: 'http://pushgateway:9091' },
  prometheusRule: { enabled: true, labels: { release: 'prometheus' } },
}

/** Renders the chart with its required values and these, and returns its objects. */
export async function renderChart(values: object, namespace = 'default') {
  const stdin = JSON.stringify({ ...REQUIRED_VALUES, ...values })
  const text = await runTool(
    'helm',
    ['template', 'lockstep', CHART, '-n', namespace, '--values', '-'],
    { stdin },
  )
  const objects = parseAllDocuments(text).map((document) => document.toJS())
  function find(kind: string, name: string) {
    return objects.find((object) => object.kind === kind && object.metadata.name === name)
  }
  return {
    config: find('ConfigMap', 'lockstep'),
    check: find('CronJob', 'lockstep-check'),
    rotate: find('CronJob', 'lockstep-rotate'),
    rule: find('PrometheusRule', 'lockstep'),
  }
}

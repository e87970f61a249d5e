import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from '@jest/globals'
import { tempFolders } from '../helpers/temp-folder.js'
import { deployFile, testNeeding } from './files.js'

const newFolder = tempFolders()
const test = testNeeding('jq')
const WORDS = ['rotate', '--reason', 'two\nlines', '', '"$(HOME)" 5% \\', ';']

/** Stands in for each engine's programs. The command runs at first, and its log can't be read. */
const ENGINE = `#!/bin/bash
poll() { if [ -e polled ]; then echo "$ENDED"; else touch polled; echo "$1"; fi; }
case "$*" in
  cloudformation*) echo '{"Parameters": [], "Outputs": []}' ;;
  'ecs run-task'*) until [ "$1" = --overrides ]; do shift; done; echo "$2" > sent; echo '{"tasks": [{"taskArn": "a/b"}]}' ;;
  'ecs describe-tasks'*) poll '{"tasks": [{"lastStatus": "RUNNING"}]}' ;;
  'get cronjob'*) echo '{"spec": {"jobTemplate": {"spec": {"activeDeadlineSeconds": 60, "template": {}}}}}' ;;
  create*) cat > sent; echo pod/a ;;
  'get pod'*) poll '{"status": {"phase": "Pending"}}' ;;
  cat*) printf '[Unit]\\nOnFailure=page.service\\n' ;;
  start*) cp "$2" sent; exit 1 ;;
  show*) sed -n "s/^$3=//p" <<< "$ENDED" ;;
  logs* | --boot*) exit 254 ;;
esac`

const runIn = async (engine: string, ended: unknown) => {
  const cwd = await newFolder()
  for (const name of ['aws', 'kubectl', 'systemctl', 'journalctl', 'sleep'])
    writeFileSync(join(cwd, name), ENGINE, { mode: 0o755 })
  const script = deployFile('in-job.sh').replaceAll('/run/systemd/system', '.')
  const ENDED = typeof ended === 'string' ? ended : JSON.stringify(ended)
  const options = { cwd, env: { PATH: `${cwd}:${process.env['PATH']}`, ENDED }, timeout: 60_000 }
  const args = ['-c', script, 'in-job.sh', engine, 'lockstep', ...WORDS]
  const { status, stderr } = spawnSync('bash', args, options)
  return { status, stderr: String(stderr), sent: readFileSync(join(cwd, 'sent'), 'utf8') }
}

test('an ECS task gets each word as it is, and its exit code survives a missing log', async () => {
  const tasks = [{ lastStatus: 'STOPPED', containers: [{ name: 'lockstep', exitCode: 4 }] }]
  const { status, sent } = await runIn('ecs', { tasks })
  expect([status, JSON.parse(sent).containerOverrides[0].command]).toEqual([4, WORDS])
})

test("a pod gets the job's deadline, and words that Kubernetes doesn't expand", async () => {
  const containerStatuses = [{ name: 'lockstep', state: { terminated: { exitCode: 4 } } }]
  const { status, sent } = await runIn('kubernetes', { status: { containerStatuses } })
  const containers = [{ args: WORDS.with(4, '"$$(HOME)" 5% \\') }]
  expect([status, JSON.parse(sent).spec]).toEqual([4, { activeDeadlineSeconds: 60, containers }])
})

test("a unit gets words that systemd doesn't expand, and none of the job's alerts", async () => {
  const { status, sent } = await runIn('systemd', 'Result=exit-code\nExecMainStatus=4')
  expect(status).toBe(4)
  expect(sent).toContain(String.raw`"--reason" "two\nlines" "" "\"$$(HOME)\" 5%% \\" ";"`)
  expect(sent).not.toContain('OnFailure')
})

test.each([
  ['ecs', 'CannotPull', { tasks: [{ lastStatus: 'STOPPED', stoppedReason: 'CannotPull' }] }],
  ['kubernetes', 'Evicted', { status: { phase: 'Failed', reason: 'Evicted' } }],
  ['systemd', 'signal', 'Result=signal\nExecMainStatus=6'],
])("if %s says %s, the exit code is none of lockstep's", async (engine, reason, ended) => {
  const stderr = expect.stringContaining(reason)
  expect(await runIn(engine, ended)).toMatchObject({ status: 125, stderr })
})

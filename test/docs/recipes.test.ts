// The rules for the text of the hooks that we print. test/e2e/recipes runs those hooks.
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { parse } from 'yaml'
import { projectPath } from '../harness/project.js'
import { blockOf, printedHooks } from './code-blocks.js'

const HOOKS = printedHooks()

/** The commands that fail unless the application is healthy. */
const HEALTH_CHECK =
  /^(curl --fail .*\/health"|kubectl rollout status .*|kubectl wait .*readyReplicas.*)$/

test('no hook has a variable in braces, which Flux would replace', () => {
  expect(HOOKS.map(({ file }) => file)).toEqual(
    expect.arrayContaining(['docs/settings.md', 'deploy/terraform/examples/eks/lockstep.yaml']),
  )
  expect(HOOKS.filter(({ code }) => code.includes('${'))).toEqual([])
})

test("each recipe's after-change ends with a health check", () => {
  const lastLines = HOOKS.filter(
    ({ file, kind }) => file === 'docs/applications.md' && kind === 'after-change',
  ).map(({ code }) => code.trimEnd().split('\n').at(-1))
  expect(lastLines).not.toEqual([])
  for (const line of lastLines) expect(line).toMatch(HEALTH_CHECK)
})

test('the example for EKS has the recipe without downtime', () => {
  const [recipe = '', ...objects] = [0, 1, 2].map((index) =>
    blockOf('Kubernetes without downtime', 'yaml', { index }),
  )
  const hook = HOOKS.find(({ file }) => file.endsWith('eks/lockstep.yaml'))
  expect(hook?.code).toContain(parse(recipe)['after-change'].trim())
  const example = projectPath('deploy/terraform/examples/eks/application.yaml')
  expect(readFileSync(example, 'utf8')).toContain(objects.join('---\n'))
})

test("the recipe for systemd resets the unit's start limit, which a first day would reach", () => {
  expect(blockOf('systemd with a file', 'yaml')).toMatch(/reset-failed signer\n.* restart signer/)
})

test('the recipe for Kubernetes gives up on a pod after 30 minutes, even if each poll is slow', () => {
  // Once it's unset, SECONDS is an ordinary variable, which each poll advances by a minute.
  const standIns = `unset SECONDS; SECONDS=0
    sleep() { ((SECONDS += 60)); echo poll; }
    aws() { :; }
    kubectl() { echo 1; }`
  const hook = HOOKS.find(({ code }) => code.includes("pods haven't stopped"))
  const { status, stdout } = spawnSync('bash', ['-euc', `${standIns}\n${hook?.code}`])
  expect(status).toBe(1)
  expect(String(stdout).match(/poll/g)).toHaveLength(30)
})

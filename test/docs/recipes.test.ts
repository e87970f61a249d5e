// The rules for the text of the hooks that we print. test/e2e/recipes runs those hooks.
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

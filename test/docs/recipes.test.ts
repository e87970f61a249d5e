// The rules for the text of the hooks that we print. The tests in test/recipes run those hooks.
import { expect, test } from '@jest/globals'
import { printedHooks } from '../recipes/page.js'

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

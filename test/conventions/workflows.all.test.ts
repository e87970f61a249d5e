import { readdirSync, readFileSync } from 'node:fs'
import { expect } from '@jest/globals'
import { parse } from 'yaml'
import { testWith } from '../harness/installed.js'
import { spawnProgram } from '../harness/lockstep.js'
import { projectPath } from '../harness/project.js'

const RELEASE = parse(readFileSync(projectPath('.github/workflows/release.yml'), 'utf8'))

// actionlint passes the workflows' scripts to shellcheck, but only if that is installed.
testWith(['actionlint', 'shellcheck'], "actionlint accepts GitHub's workflows", async () => {
  const cwd = projectPath('.github/workflows')
  const { ended } = spawnProgram('actionlint', readdirSync(cwd), { cwd })
  expect(await ended).toMatchObject({ exitCode: 0, stdout: '' })
})

testWith('jq', 'a release goes on only from main, and if a reviewer is required', async () => {
  const reviewed = answerWith({ type: 'required_reviewers', reviewers: [{ type: 'User' }] })
  expect(await runGuard('refs/heads/main', reviewed)).toBe(0)
  expect(await runGuard('refs/heads/other', reviewed)).toBe(1)
  expect(await runGuard('refs/tags/main', reviewed)).toBe(1)
  expect(await runGuard('refs/heads/main', answerWith({ type: 'branch_policy' }))).toBe(1)
  expect(await runGuard('refs/heads/main', answerWith())).toBe(1)
  expect(await runGuard('refs/heads/main', 'return 1')).toBe(1)
})

/** Runs the guard's script in the shell that GitHub uses, with `gh` as the body of that command. */
async function runGuard(ref: string, gh: string): Promise<number | null> {
  const script = `gh() { ${gh}; }\n${RELEASE.jobs.guard.steps[0].run}`
  const env = { GITHUB_REF: ref }
  const { ended } = spawnProgram('bash', ['--norc', '-eo', 'pipefail', '-c', script], { env })
  return (await ended).exitCode
}

/** Returns a command that prints an environment with these protection rules. */
function answerWith(...rules: readonly object[]): string {
  return `echo '${JSON.stringify({ protection_rules: rules })}'`
}

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { tryOrNull } from '../../src/core/try-or-null.js'
import { runLockstep } from '../harness/lockstep.js'
import { secretFinder } from '../harness/secret-search.js'
import { FILE_STATE, PASSWORDS, ROTATE, Workspace } from '../harness/workspace.js'
import { descendantsOf } from './descendants.js'

const findPasswords = secretFinder(Object.values(PASSWORDS))
const LOGS = '--verbose --events events.jsonl --transcript transcript.txt'

test.each([
  ['cloudhsm-cli', FILE_STATE],
  ['cmu', {}],
] as const)('a rotation by %s puts no password in output, files or processes', async (utility, state) => {
  await using workspace = await Workspace.open(utility, {
    ...state,
    'after-change': 'env > hook.env',
    notify: ['command:(cat; env) >> messages.txt'],
  })
  // The list gets all that other accounts and programs on the host could have seen.
  const visibleTexts: { place: string; text: string }[] = []
  let pid = 0
  workspace.onRequest(() => {
    for (const { cmdline, environ } of descendantsOf(pid))
      visibleTexts.push({ place: cmdline, text: cmdline + environ })
    visibleTexts.push(...readFiles(workspace.folder))
  })
  async function run(line: string): Promise<number | null> {
    const { child, ended } = workspace.start(line, { env: { DEBUG: '*' } })
    pid = Number(child.pid)
    const { exitCode, stdout, stderr } = await ended
    visibleTexts.push({ place: line, text: stdout + stderr }, ...readFiles(workspace.folder))
    return exitCode
  }

  // An error is about a password that was refused.
  await workspace.fleet.fault('refuse-login', '--user=CU:app_crypto', '--region=eu-west-1')
  expect(await run(`${ROTATE} ${LOGS}`)).toBe(4)
  await run('status --json')
  await workspace.fleet.fault('refuse-login', '--off')
  expect(await run(`rotate resume --yes --json ${LOGS}`)).toBe(0)
  expect(await run('check --admin-login --verbose --json --out check.html')).toBe(0)
  expect(await workspace.passwords()).toEqual({ hsms: ['new', 'new'], secrets: ['new', 'new'] })

  const leaks = visibleTexts.filter(({ text }) => findPasswords(text).length > 0)
  expect(leaks.map(({ place }) => place)).toEqual([])
  const places = visibleTexts.map(({ place }) => place).join()
  const expected = [
    `${utility}/main.js`,
    '/hook.env',
    '/messages.txt',
    '/events.jsonl',
    '/transcript.txt',
    '/check.html',
  ]
  expect(expected.filter((name) => !places.includes(name))).toEqual([])
})

test("a run that fails early gives no child a password's variable, not even of a family with a mistake", async () => {
  await using workspace = await Workspace.open('cloudhsm-cli', {
    secret: 'missing',
    'state-key': 'env:KEY',
    notify: ['command:env > notify.env'],
  })
  const file = join(workspace.folder, 'lockstep.yaml')
  const settings = JSON.parse(readFileSync(file, 'utf8'))
  settings.families.broken = { 'admin-password': 'env:OTHER' }
  writeFileSync(file, JSON.stringify(settings))
  const line = 'rotate start payments --yes --new-password env:NEW --current-password env:OLD'
  const env = { NEW: PASSWORDS.new, OLD: PASSWORDS.old, OTHER: PASSWORDS.admin, KEY: 'kept' }
  expect((await workspace.run(line, env)).exitCode).toBe(3)
  const inherited = readFileSync(join(workspace.folder, 'notify.env'), 'utf8')
  expect(findPasswords(inherited).length).toBe(0)
  expect(inherited.includes('KEY=kept')).toBe(true)
})

test("a proxy's password isn't in the output of DEBUG", async () => {
  const { stdout, stderr } = await runLockstep(['clusters', 'list', '--region', 'eu-west-1'], {
    env: {
      DEBUG: '*',
      HTTPS_PROXY: `http://me:${encodeURIComponent(PASSWORDS.old)}@127.0.0.1:1`,
      AWS_ACCESS_KEY_ID: 'A',
      AWS_SECRET_ACCESS_KEY: 'B',
      AWS_MAX_ATTEMPTS: '1',
    },
  })
  expect(findPasswords(stdout + stderr).length).toBe(0)
  expect(stderr).toContain('https-proxy-agent')
})

/**
 * Reads every file below a folder. Folders count as empty texts. The running program may delete
 * anything during the search.
 */
function readFiles(folder: string): { place: string; text: string }[] {
  const names = tryOrNull(() => readdirSync(folder, { recursive: true, encoding: 'utf8' })) ?? []
  return names.map((name) => {
    const place = join(folder, name)
    return { place, text: tryOrNull(() => readFileSync(place, 'latin1')) ?? '' }
  })
}

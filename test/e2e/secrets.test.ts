import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { startReceiver } from '../helpers/receiver.js'
import {
  failedLogin,
  SCRIPTS,
  type ScriptedHsm,
  type ScriptStep,
  scriptedUtility,
  untilPasswordPrompt,
} from '../helpers/scripted-utility.js'
import { secretFinder, secretSearch } from '../helpers/secret-search.js'
import { EU_1, endOf, openSite, USER } from '../helpers/site.js'
import { lockstepOnTerminal } from '../helpers/terminal.js'

// Nothing else looks like any eight characters of these, and each needs escaping somewhere.
const PASSWORDS = {
  NEW: 'nQ7+w/Vx3"Kd&9zR%new1',
  OLD: 'oT4=m?Jb8<Lc$2sY%old2',
  ADMIN: 'fH6~p;Gw5>Ue^1aX%adm3',
}
const { NEW, OLD, ADMIN } = PASSWORDS
const TOKEN = 'cC4-j.Eu7_Sa~0xV-hook5'
const HMAC_KEY = 'bB3*h!Dt8(Rz)9wU*hmac6'
const SECRETS = [NEW, OLD, ADMIN, TOKEN, HMAC_KEY]

const users = [
  { type: 'CO', name: 'admin', password: ADMIN },
  { type: 'CU', name: 'app_crypto', password: OLD },
]

test.each([
  'cloudhsm-cli',
  'cmu',
] as const)('no secret of a rotation by %s gets into files, output, processes, notifications or reports', async (utility) => {
  await using site = await openSite({ utility, users })
  await using receiver = await startReceiver()
  const oldFile = await site.write('old.txt', `${OLD}\n`)
  const search = secretSearch(SECRETS, [site.folder, site.fleet.dir], (path) => path === oldFile)
  const env = { NEW, ADMIN, HMAC_KEY, HOOK: `${receiver.url}/${TOKEN}`, DEBUG: '*' }
  const listeners = [
    '--notify=webhook:env:HOOK',
    '--notify-secret=env:HMAC_KEY',
    '--events=events.jsonl',
  ]
  const flags = [
    ...listeners,
    '--current-password=command:env > command.env; cat old.txt',
    // Node's diagnostic report lists the environment.
    '--before-change=env > hook.env; kill -USR2 $PPID; until ls report.*.json; do sleep 0.05; done',
  ]

  const repair = await site.fault(`refuse --operation change --hsm ${EU_1}`)
  await site.fault(`sync-refuse --hsm ${EU_1}`)
  const reporting = { ...env, NODE_OPTIONS: '--report-on-signal' }
  const paused = await search.during((watch) => site.start(flags, { env: reporting, ...watch }))
  await repair()
  const resumed = await search.during((watch) => site.resume(listeners, { env, ...watch }))
  expect([endOf(paused), endOf(resumed)]).toEqual(['4 paused CHANGE_FAILED', '0 completed'])
  expect(await site.holds(USER, NEW)).toEqual([true, true])
  for (const format of ['html', 'markdown', 'json', 'bundle']) {
    expect(await site.run(['report', `--format=${format}`, `--out=out.${format}`])).toMatchObject({
      exitCode: 0,
    })
  }

  search.inFiles()
  expect([...search.leaks]).toEqual([])
  const sent = receiver.received.map(
    ({ headers, body }) => JSON.stringify(headers) + body.toString(),
  )
  const printed = [paused, resumed].map(({ stdout, stderr }) => stdout + stderr)
  expect([...sent, ...printed].flatMap(search.inText)).toEqual([])

  // The search saw what it was meant to see.
  expect(sent).not.toEqual([])
  expect([...search.programs].join()).toContain(`${utility}/main.js`)
  expect([...search.files].join()).toContain(`${paused.json.rotationId}.jsonl`)
  expect(readdirSync(site.folder).join()).toMatch(/report\.[\d.]+json/)
  for (const name of ['command.env', 'hook.env']) {
    expect(readFileSync(join(site.folder, name), 'utf8')).toContain('PATH=')
  }
})

test.each([
  { NODE_DEBUG: 'stream,net' },
  { NODE_OPTIONS: '--heapsnapshot-signal=SIGUSR1' },
])('a start is refused with %j, because Node would write passwords out', async (debugging) => {
  await using site = await openSite({ users })
  const { exitCode, stdout, stderr } = await site.start([], {
    env: { ...PASSWORDS, ...debugging },
    ownProcess: true,
  })
  expect([exitCode, secretFinder(SECRETS)(stdout + stderr)]).toEqual([2, []])
})

test.each<[string, (hsm: ScriptedHsm) => ScriptStep[]]>([
  [
    'echoes and quotes',
    (hsm) => [{ waitFor: '.', echo: true }, ...failedLogin(hsm, `${OLD} in ${OLD.slice(0, 12)}`)],
  ],
  [
    'splits in an unreadable answer',
    () => [
      { waitFor: '.', echo: false },
      { split: `\n{\n${OLD.slice(0, 12)}\n${OLD.slice(12)}\naws-cloudhsm > ` },
    ],
  ],
])("a password that the utility %s isn't shown", async (_how, ending) => {
  await using site = await openSite({ users })
  const scriptOf = (hsm: ScriptedHsm) => [
    hsm.eniIp,
    [...SCRIPTS['cloudhsm-cli'].opening(hsm), ...untilPasswordPrompt(hsm), ...ending(hsm)],
  ]
  await site.write(
    'utility.json',
    JSON.stringify(Object.fromEntries((await site.hsmStates()).map(scriptOf))),
  )

  const env = { OLD, LOCKSTEP_CLOUDHSM_CLI: await scriptedUtility(site.folder, 'cloudhsm-cli') }
  const verify = [
    'check',
    ...site.clusterFlags,
    `--user=${USER}`,
    '--current-password=env:OLD',
    '--json',
  ]
  await site.run(['doctor'])
  const { stdout, stderr } = await site.run(verify, { env, ownProcess: true })
  expect(stdout).toContain('[secret]')
  expect(secretFinder(SECRETS)(stdout + stderr)).toEqual([])
})

test("a password that is typed at a prompt doesn't reach the screen", async () => {
  await using site = await openSite({ users })
  const { exitCode, screen } = await lockstepOnTerminal(
    ['check', ...site.clusterFlags, `--user=${USER}`, '--current-password=prompt'],
    { env: { ...site.env, DEBUG: '*' }, cwd: site.folder },
    [[/app_crypto:/, OLD]],
  )
  expect([exitCode, secretFinder(SECRETS)(screen)]).toEqual([0, []])
})

test('the search finds a secret however it is written', () => {
  const find = secretFinder([NEW])
  const forms = [
    Buffer.from(`x${NEW}y`).toString('base64'),
    Buffer.from(NEW).toString('hex').toUpperCase(),
    encodeURIComponent(NEW),
    JSON.stringify({ NEW }),
    `${NEW.slice(0, 9)}\u001b[1m\r\n${NEW.slice(9)}`,
    NEW.slice(5, 13),
  ]
  for (const form of forms) expect(find(`before ${form} after`)).not.toEqual([])
  expect(find('before and after')).toEqual([])
})

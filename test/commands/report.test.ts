import { execFileSync } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeAll, expect, test } from '@jest/globals'
import { testFamily } from '../helpers/families.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { lockstepOnTerminal } from '../helpers/terminal.js'
import type { Workplace } from '../helpers/workplace.js'

const families = { audited: testFamily('audited'), locked: testFamily('locked') }
const fleet = sharedFleet(families)

let place: Workplace
let rotationId: string
let journal: string

beforeAll(async () => {
  place = await fleet.at('audited')
  rotationId = (await place.start(['--ticket=CHG0042'])).json.rotationId
  journal = join(place.stateDir, 'rotations', `${rotationId}.jsonl`)
})

const report = (...flags: string[]) => place.run(['report', ...place.storeFlags, ...flags])
const read = (name: string) => readFile(join(place.folder, name), 'utf8')

test('report prints Markdown, with the ticket and the comparison of journal and store', async () => {
  const { stdout } = await report()
  expect(stdout).toMatch(/\*\*✅ The password of CU:app_crypto was changed on all 2 HSMs/)
  expect(stdout).toContain('- Ticket: CHG0042')
  expect(stdout).toContain('The journal matches the checkpoint in the store up to line')
})

test("a report without the store's key names the command that prompts for it", async () => {
  const { write, run, env, folder } = await fleet.at('locked')
  const { source, destination } = families.locked
  const payments = {
    source,
    destination,
    user: 'CU:app_crypto',
    store: 'file:payments.age',
    'store-identity': 'prompt',
  }
  await write('lockstep.yaml', JSON.stringify({ version: 1, families: { payments } }))
  const start =
    'rotate start payments --yes --admin admin --admin-password env:ADMIN ' +
    '--current-password env:OLD --new-password generate --store-identity env:STORE_KEY'
  expect((await run(start.split(' '))).exitCode).toBe(0)

  const verify = 'report payments --out report.md --store-identity prompt'
  expect((await run(['report', 'payments', '--out=report.md'])).stderr).toContain(verify)
  const { exitCode, screen } = await lockstepOnTerminal(verify.split(' '), { env, cwd: folder }, [
    [/of the store/, env['STORE_KEY'] ?? ''],
  ])
  expect(exitCode).toBe(0)
  expect(screen).not.toContain('Warning')
})

test('tar and sha256sum accept a bundle, which has the journal, the plan and the document of status', async () => {
  expect((await report('--out=evidence.tar')).exitCode).toBe(0)
  execFileSync('tar', ['xf', 'evidence.tar'], { cwd: place.folder })
  const checked = execFileSync('sha256sum', ['-c', 'SHA256SUMS'], {
    cwd: join(place.folder, rotationId),
    env: { PATH: process.env['PATH'] },
  })
  expect(String(checked)).toBe(
    'journal.jsonl: OK\nplan.json: OK\nreport.html: OK\nreport.json: OK\n',
  )
  expect(await read(`${rotationId}/journal.jsonl`)).toBe(await readFile(journal, 'utf8'))
  const { json } = await place.status(place.storeFlags)
  expect(JSON.parse(await read(`${rotationId}/report.json`))).toEqual({
    ...json,
    locations: expect.any(Object),
  })
})

test.each([
  'again.html',
  'again.md',
  'again.json',
  'again.tar',
])('report replaces its own %s', async (name) => {
  await report(`--out=${name}`)
  expect((await report(`--out=${name}`)).exitCode).toBe(0)
})

test('report refuses to replace another kind of file, or to guess a format', async () => {
  await writeFile(join(place.folder, 'notes.md'), 'notes')
  for (const [code, ...flags] of [
    ['OUT_UNWRITABLE', '--out=notes.md'],
    ['OUT_UNWRITABLE', `--out=${journal}`, '--format=bundle'],
    ['FORMAT_MISSING', '--out=report.pdf'],
  ]) {
    expect((await report(...flags, '--json')).json.error.code).toBe(code)
  }
})

import { execFileSync } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeAll, expect, test } from '@jest/globals'
import { testFamily } from '../helpers/families.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import type { Workplace } from '../helpers/workplace.js'

const fleet = sharedFleet({ audited: testFamily('audited') })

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

test('clusters backups exits with 6, and advises deleting a backup once it has a successor', async () => {
  const source = place.clusterFlags[0]?.split('/')[1]
  await fleet.fault('backed-up', `--cluster=${source}`, '--ms=3600000')
  const { exitCode, stdout } = await place.run(['clusters', 'backups', '--region=us-east-1'])
  expect(exitCode).toBe(6)
  expect(stdout.match(/aws cloudhsmv2 .*/g)).toEqual([
    expect.stringMatching(/--region us-east-1 --backup-id backup-\w+$/),
  ])
})

// lockstep recognizes oclif's errors by their English, so an update of oclif can break any of these.

import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { run } from '../harness/in-process-command.js'
import { tempFolders } from '../harness/temp-folder.js'
import { SETTINGS } from './drill-fleet.js'

const newFolder = tempFolders()

test.each([
  ['repair payments signing', 'too many arguments'],
  ['init', 'missing NAME'],
  ['repair --dryrun', 'unknown flag --dryrun; did you mean --dry-run?'],
  ['repair --events', '--events expects a value'],
  ['check --format pdf', '--format takes table, json, html, prometheus or emf'],
  ['users:sync', 'missing --from and --user'],
  ['rotate:resume --all --pause-before eu-west-1', "--all can't be used with --pause-before"],
  ['config:generate --check', '--check needs --out'],
  ['dr:failover --lost useast1', '--lost: expected a Region, of the form xx-east-1'],
  ['repair --skip useast1', "--skip: expected a Region, of the form xx-east-1, or an HSM's ID"],
])('"%s" is the usage error %j', async (line, message) => {
  expect(await errorOfCommand(line)).toMatchObject({ code: 'USAGE', message })
})

test.each([
  ['status --proflie', 'profile'],
  ['status --fil', 'file'],
  ['repair --dry', 'dry-run'],
  ['users:list --cluster-id', 'cluster'],
  ['users:verify --username', 'user'],
  ['status --skip-region', 'skip'],
  ['init --secret-region', undefined],
  ['repair --re', undefined],
  ['keys:sync -t', undefined],
  ['rotate:start --regions', undefined],
])('"%s" gets the guess %s', async (line, meant) => {
  const { message } = await errorOfCommand(line)
  expect(/did you mean --([\w-]+)/.exec(message)?.[1]).toBe(meant)
})

test.each([
  ['rotate:start --region eu-west-1', ['--skip']],
  ['keys:sync --region=eu-west-1', ['--from', '--to', '--skip']],
  ['rotate:admin --region eu-west-1', []],
  ['check --output json', ['--format', '--json', '--out']],
  ['status -o json', ['--json']],
  ['status --config other.yaml', ['--file']],
  ['repair --force', ['--yes']],
  ['repair -auto-approve', ['--yes']],
  ['config:generate --dry-run', ['--check']],
  ['status -v', ['--verbose']],
  ['repair --password TEST-secret', ['--current-password', '--admin-password']],
])('"%s" shows the help of %j, and no guess or value', async (line, related) => {
  const { message } = await errorOfCommand(line)
  expect(message.match(/^--[\w-]+/gm) ?? []).toEqual(related)
  expect(message).not.toMatch(/did you mean|undefined|eu-west-1|TEST-secret/)
})

test.each([
  'payments us-east-1',
  'us-east-1',
  '--all us-east-1',
  'payments --lost us-east-1 eu-west-1',
  'payments --region us-east-1',
  'payments --from=us-east-1',
  'payments --to eu-west-1',
  'payments --from us-east-1 --to eu-west-1',
])('"dr failover %s" says how to use --lost, without guessing the Region', async (words) => {
  const error = await errorOfCommand(`dr:failover ${words}`, await settingsWith('payments'))
  expect(error.remedy.instruction).toContain('down with --lost')
  expect(JSON.stringify(error)).not.toMatch(/us-east-1|eu-west-1|did you mean/)
})

test.each([
  'dr:failover payments --total',
  'dr:failover payments signing',
  'dr:failback payments us-east-1',
  'dr:failover pay-prod-1 --lost ap-south-1',
])('"%s" is another mistake, which gets no advice on --lost', async (line) => {
  const error = await errorOfCommand(line, await settingsWith('pay-prod-1'))
  expect(error.code).toBe('USAGE')
  expect(JSON.stringify(error)).not.toContain('down with --lost')
})

async function errorOfCommand(line: string, file?: string) {
  const { stdout } = await run(
    line.replace(/( |$)/, ' --json$1'),
    ...(file ? ['--file', file] : []),
  )
  return JSON.parse(stdout).error
}

/** Writes settings whose family has this name, and returns their path. */
async function settingsWith(family: string): Promise<string> {
  const file = join(await newFolder(), 'lockstep.yaml')
  await writeFile(file, SETTINGS.replace('payments:', `${family}:`))
  return file
}

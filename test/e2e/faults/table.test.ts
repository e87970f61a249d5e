import { GetSecretValueCommand, PutSecretValueCommand } from '@aws-sdk/client-secrets-manager'
import { expect, test } from '@jest/globals'
import type { CheckedFamily } from '../../../src/cli/check/document.js'
import { hasProgram } from '../../helpers/has-program.js'
import { NEW, PRIMARY, REPLICA, SecretId } from '../../helpers/secret-site.js'
import { EU, US, USER } from '../../helpers/site.js'
import { NEW_PASSWORD } from '../../helpers/workplace.js'
import { runProgram } from '../../simulator/support/cloudhsm-cli.js'
import { pasteSteps } from '../advice/scene.js'
import { openReadySite, type ReadySite as Site, secretWith } from './ready-site.js'
import { type Change, OFF, ROWS, type Row } from './rows.js'

/**
 * Does what an application does: it reads its own Region's secret, and logs in. That password must
 * also be on every HSM, since a login may reach only some.
 */
const applicationWorks = async (site: Site, region: string): Promise<boolean> => {
  const clusterId = region === PRIMARY ? US : EU
  const read = site.client(region).send(new GetSecretValueCommand({ SecretId }))
  const { SecretString = '{}' } = await read.catch(() => ({ SecretString: undefined }))
  const { username, password = '' } = JSON.parse(SecretString)
  const { hsms } = await site.fleet.check(USER, password)
  if (hsms.some((hsm) => hsm.clusterId === clusterId && !hsm.match)) return false
  const env = { CLOUDHSM_ROLE: 'crypto-user', CLOUDHSM_PIN: `${username}:${password}` }
  const args = ['key', 'list', '--cluster-id', clusterId]
  return (await runProgram(site.fleet.ready.cloudhsmCli, args, env)).answer?.error_code === 0
}

/** Runs `check`, and holds each Region that it calls ready against an application. */
const check = async (site: Site, flags: readonly string[]) => {
  const { exitCode, json } = await site.run(['check', 'payments', '--json', ...flags])
  const [{ regions, findings }] = json.families as [CheckedFamily]
  for (const { region, state } of regions) {
    if (state === 'ready' && !(await applicationWorks(site, region)))
      throw new Error(`${region} is called ready, but its application can't log in`)
  }
  const codes = [...new Set(findings.map(({ code }) => code))].sort()
  const state = regions.find(({ region }) => region === REPLICA)?.state
  return {
    says: [exitCode, state, ...codes].join(' '),
    commands: findings.flatMap(({ next }) => next.flatMap(({ command }) => command ?? [])),
  }
}

const CHANGES: Record<Change, (site: Site) => Promise<unknown>> = {
  rotation: (site) => site.rotate('start', NEW),
  // A rotation would refuse to begin with such a replica.
  'other-tool': async (site) => {
    const file = await site.write('new', NEW_PASSWORD)
    await site.fault(`set-password --user ${USER} --password file:${file}`)
    const put = new PutSecretValueCommand({ SecretId, SecretString: secretWith(NEW_PASSWORD) })
    await site.client().send(put)
  },
}

/** One command of lockstep needs no shell. `--yes` answers its question. */
const paste = async (site: Site, commands: readonly string[]): Promise<void> => {
  const [first = '', ...others] = new Set(commands)
  if (others.length === 0 && /^lockstep [\w :./-]+$/.test(first)) {
    const yes = /^lockstep (repair|users sync)/.test(first) ? ['--yes'] : []
    const { exitCode, stdout, stderr } = await site.run([...first.split(' ').slice(1), ...yes])
    if (exitCode !== 0) throw new Error(`${first}\n${stderr}${stdout}`)
    return
  }
  const { exitCode, screen } = await pasteSteps(site, commands.join('\n'))
  if (exitCode !== 0) throw new Error(`${commands.join('\n')}\n${screen}`)
}

const runRow = async (fault: string, row: Row): Promise<void> => {
  const { says, end = [], earlier, meanwhile, utility = 'cloudhsm-cli' } = row
  // The advice says to wait until AWS has deleted a replica, and pasting doesn't.
  const fleet = { behaviour: { removalMs: 0 } }
  await using site = await openReadySite({ destination: 2, utility, fleet })
  if (earlier !== undefined) await CHANGES[earlier](site)
  const other = `file:${await site.write('other', 'TEST-other-1')}`
  const switchOff = await site.fault(`${fault} ${row.flags.replace('OTHER', other)}`)
  if (meanwhile !== undefined) await CHANGES[meanwhile](site)

  const flags = row.checkFlags?.split(' ') ?? []
  let seen = await check(site, flags)
  expect(seen.says).toBe(says)
  for (const step of end) {
    if (step === OFF) await switchOff()
    else {
      const commands = seen.commands.filter((command) => step.test(command))
      expect(commands).not.toEqual([])
      await paste(site, commands)
    }
    seen = await check(
      site,
      flags.filter((flag) => !flag.startsWith('--response-timeout')),
    )
  }
  if (end.length > 0) expect(seen.says).toBe('0 ready')
}

const hasAws = hasProgram('aws')
const CASES = Object.entries(ROWS).flatMap(([fault, rows]) =>
  rows
    .filter(({ end = [] }) => hasAws || !end.some((step) => String(step).startsWith('/^aws')))
    .map((row) => ({ fault, row, flags: row.flags, utility: row.utility ?? 'cloudhsm-cli' })),
)

test.concurrent.each(CASES)('$fault $flags by $utility: check says so, until it has ended', ({
  fault,
  row,
}) => runRow(fault, row))

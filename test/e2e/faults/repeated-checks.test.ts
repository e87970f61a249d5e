import { join } from 'node:path'
import { PutSecretValueCommand } from '@aws-sdk/client-secrets-manager'
import { expect, test } from '@jest/globals'
import type { CheckedFamily } from '../../../src/cli/check/document.js'
import { lockTables } from '../../helpers/lock-tables.js'
import { SecretId } from '../../helpers/secret-site.js'
import { endOf, USER } from '../../helpers/site.js'
import { openReadySite, type ReadySite, secretWith } from './ready-site.js'

// For a longer run: CHECKS=100 ROTATIONS=20 npm test -- repeated-checks
const CHECKS = Number(process.env['CHECKS'] ?? 3)
const ROTATIONS = Number(process.env['ROTATIONS'] ?? 2)

const tables = lockTables()

const PLACES = ['on one host', 'from new containers with --lock'] as const

/** Returns a function that runs a command of the family there. */
const runnerAt = async (site: ReadySite, place: (typeof PLACES)[number]) => {
  if (place === 'on one host') return (...args: string[]) => site.run([...args, '--json'])
  const lock = `--lock=dynamodb:${await tables.create()}`
  let containers = 0
  return (...args: string[]) => {
    containers += 1
    const env = {
      AWS_ENDPOINT_URL_DYNAMODB: tables.env['AWS_ENDPOINT_URL_DYNAMODB'] ?? '',
      LOCKSTEP_STATE_DIR: join(site.folder, `container-${containers}`),
    }
    return site.run([...args, lock, '--json'], { env })
  }
}

const failedLoginsByHsm = async (site: ReadySite) =>
  (await site.hsmStates({ counters: true })).map(({ logins }) => logins?.[USER]?.failed ?? 0)

test.each(PLACES)(
  'checks of a wrong password %s cost one failed login on each HSM',
  async (place) => {
    await using site = await openReadySite({ destination: 2 })
    const run = await runnerAt(site, place)
    const typo = new PutSecretValueCommand({ SecretId, SecretString: secretWith('TEST-typo-1') })
    await site.client().send(typo)
    for (let count = 0; count < CHECKS; count += 1) {
      const { exitCode, json } = await run('check', 'payments')
      expect(exitCode).toBe(6)
      expect(json.families[0].regions).toMatchObject([{ login: 'refused' }, { login: 'refused' }])
    }
    expect(await failedLoginsByHsm(site)).toEqual([1, 1, 1])
  },
  CHECKS * 60_000,
)

test.each(PLACES)(
  'checks in a loop %s fail no rotation, and find nothing wrong',
  async (place) => {
    await using site = await openReadySite({ destination: 2, fleet: { latencyMs: 10 } })
    const run = await runnerAt(site, place)
    const ends: string[] = []
    const rotateOften = async () => {
      while (ends.length < ROTATIONS)
        ends.push(
          endOf(await run('rotate', 'start', 'payments', '--new-password=generate', '--yes')),
        )
    }
    const checks: CheckedFamily[] = []
    const checkMeanwhile = async () => {
      while (ends.length < ROTATIONS) checks.push((await run('check', 'payments')).json.families[0])
    }
    await Promise.all([rotateOften(), checkMeanwhile()])

    expect(ends).toEqual(ends.map(() => '0 completed'))
    const findings = checks.flatMap((check) => check.findings)
    expect(findings.filter(({ code }) => code !== 'ROTATION_RUNNING')).toEqual([])
    expect(await failedLoginsByHsm(site)).toEqual([0, 0, 0])
  },
  ROTATIONS * 90_000,
)

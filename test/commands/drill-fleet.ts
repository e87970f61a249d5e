import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll } from '@jest/globals'
import { fleetFixture, simulate } from '../harness/simulator.js'

/** A lockstep.yaml with the family of `drill.yaml`, and a second family that has a mistake. */
export const SETTINGS = `version: 1
families:
  payments:
    source: us-east-1/cluster-aaaaaaaaaaa
    destinations: [eu-west-1/cluster-bbbbbbbbbbb]
    users: [app_crypto]
    admin-password: secretsmanager:hsm-admin/payments
    state: secretsmanager:lockstep/payments
    secret: hsm/payments/{user}
  broken:
    users: 7
`

/**
 * Simulates `drill.yaml` for all tests of a file, and points this process at it and at `SETTINGS`.
 * Its users, keys and secrets are restored after each test.
 */
export async function useDrillFleet() {
  const fleet = await simulate(fleetFixture('drill.yaml'))
  const env = { ...fleet.env, LOCKSTEP_FILE: join(fleet.dir, 'lockstep.yaml') }

  beforeAll(async () => {
    await writeFile(env.LOCKSTEP_FILE, SETTINGS, { mode: 0o600 })
    Object.assign(process.env, env)
  })
  afterEach(fleet.snapshot())
  afterAll(fleet.stop)

  /** Counts the HSMs on which app_crypto has this password. */
  async function hsmsWith(password: string): Promise<number> {
    const { hsms } = await fleet.check('CU:app_crypto', password)
    return hsms.filter(({ match }) => match).length
  }

  return { fleet, env, hsmsWith }
}

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ListSecretsCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { expect } from '@jest/globals'
import type { UtilityName } from '../../src/core/model/utility.js'
import { runOnFleet } from '../harness/in-process-command.js'
import { accessTo, type RunningFleet } from '../harness/simulator.js'
import { ADMIN_PASSWORD, startFleet } from '../hsm/fleet.js'

/** The flag that names only the source. */
export const SOURCE_ONLY = '--cluster us-east-1/cluster-aaaaaaaaaaa'
/** The flags that name the source and its clone. */
export const BOTH = `${SOURCE_ONLY} --cluster eu-west-1/cluster-bbbbbbbbbbb`
/** The start of every selftest's command line. */
export const SELFTEST = 'selftest --admin-password env:ADMIN --out report.txt'

/** Starts a simulator with these switches, and returns helpers that run a selftest on it. */
export async function openSelftestWorkspace(utility: UtilityName, behaviour = {}) {
  const { sim } = await startFleet(utility, { behaviour })
  async function readAll() {
    const users = (await sim.state()).hsms.map((hsm) => hsm.users)
    return { users, keys: sim.keys(), secrets: await listSecrets(sim) }
  }
  function host(password = ADMIN_PASSWORD.reveal()) {
    const LOCKSTEP_CLOUDHSM_CLI_CONFIG = join(sim.dir, 'cloudhsm-cli.cfg')
    return {
      cwd: sim.dir,
      env: { ...sim.env, LOCKSTEP_CLOUDHSM_CLI_CONFIG, HOME: sim.dir, ADMIN: password },
    }
  }
  const before = await readAll()
  return {
    sim,
    host,
    run: (flags: string, password?: string) =>
      runOnFleet(host(password), `${SELFTEST} --yes ${flags}`),
    /** Runs a selftest with `--json`, and returns the outcome of its last test. */
    async lastOutcome(flags: string): Promise<string> {
      const { stdout } = await runOnFleet(host(), `${SELFTEST} --yes --json ${flags}`)
      return JSON.parse(stdout).tests.at(-1).outcome
    },
    writeSettings: (families: object) =>
      writeFileSync(join(sim.dir, 'lockstep.yaml'), JSON.stringify({ families }), { mode: 0o600 }),
    readReport: () => readFileSync(join(sim.dir, 'report.txt'), 'utf8'),
    expectNothingLeft: async () => expect(await readAll()).toEqual(before),
  }
}

/** Returns the names of the secrets in both Regions. */
export async function listSecrets(sim: RunningFleet): Promise<unknown[]> {
  const names = []
  for (const region of ['us-east-1', 'eu-west-1']) {
    const client = new SecretsManagerClient(accessTo(sim, region))
    const { SecretList = [] } = await client.send(new ListSecretsCommand())
    names.push(...SecretList.map(({ Name }) => Name))
  }
  return names
}

import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { runLockstep } from '../harness/lockstep.js'
import { fleetFixture, type RunningFleet, simulate } from '../harness/simulator.js'

const SOURCE = 'us-east-1/cluster-aaaaaaaaaaa'
const CLONE = 'eu-west-1/cluster-bbbbbbbbbbb'

test("--cluster doesn't get around a family of lockstep.yaml that has the password", async () => {
  await using fleet = await simulate(fleetFixture('cmu-two-regions.yaml'))
  const payments = {
    source: SOURCE,
    destinations: [CLONE],
    users: ['app_crypto'],
    state: 'secretsmanager:lockstep/payments',
    secret: 'hsm/payments/{user}',
  }
  await writeFile(join(fleet.dir, 'lockstep.yaml'), JSON.stringify({ families: { payments } }))
  expect(await sync(fleet)).toMatchObject({
    exitCode: 3,
    stderr: expect.stringContaining('lockstep repair payments'),
  })

  const mistyped = { families: { payments: { ...payments, evry: '90d' } } }
  await writeFile(join(fleet.dir, 'lockstep.yaml'), JSON.stringify(mistyped))
  expect((await sync(fleet)).exitCode).toBe(2)
})

function sync({ env, dir }: RunningFleet) {
  const line = `users sync --cluster ${SOURCE} --cluster ${CLONE} --user app_crypto --from ${SOURCE} --admin second_officer --admin-password env:ADMIN --yes`
  return runLockstep(line.split(' '), { cwd: dir, env: { ...env, ADMIN: 'TEST-officer-2' } })
}

import { expect, test } from '@jest/globals'
import { checkFamily } from '../../src/check/check-family.js'
import { Secret } from '../../src/core/text/secret.js'
import { rotateIfDue } from '../../src/rotation/schedule.js'
import type { CallPattern, Fault } from '../world/calls.js'
import {
  ADMIN,
  ADMIN_SECRET,
  ADMIN_STATE,
  EU,
  type Layout,
  STATE,
  US,
  USER,
} from '../world/layout.js'
import { rotatedWorld, type World } from '../world/world.js'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
/** How many versions of a secret AWS keeps. It deletes none that is less than a day old. */
const MAX_VERSIONS = 100
const WRONG = new Secret('a-wrong-password')
const PUT = 'PutSecretValue'

type Cause = (world: World) => void

/**
 * The lasting problems that make every job fail. The leases are taken in `EU` first, so a job that
 * fails in `US` has already written there.
 */
const FAILURES: Record<string, { causes: Cause[]; layout?: Layout }> = {
  'a wrong admin-password': { causes: [corruptAdminSecret] },
  'a wrong admin-password and an admin-state': {
    causes: [corruptAdminSecret],
    layout: { secondAdmin: true },
  },
  'a wrong admin-password and an unwritable admin-state': {
    causes: [corruptAdminSecret, always({ name: PUT, secret: ADMIN_STATE }, 'deny')],
    layout: { secondAdmin: true },
  },
  'a wrong published password': { causes: [(world) => world.overwriteSecret(US, WRONG)] },
  'a failing before-change': { causes: [always({ name: 'before-change' }, 'deny')] },
  'a failing after-change and the longest bake time': {
    causes: [always({ name: 'after-change' }, 'deny')],
    layout: { settings: { bakeTimeMs: HOUR_MS } },
  },
  'a logged-in user': {
    causes: [(world) => world.applications.start(EU, world.published(EU))],
    layout: { hooks: false },
  },
  'an unreachable HSM': { causes: [(world) => world.hsms.setReachable(EU, false)] },
  'an unanswered write': { causes: [always({ name: 'setPassword' }, 'drop-late')] },
  'a write that one HSM refuses': { causes: [always({ name: 'setPassword' }, 'partial')] },
  'a syncUser that copies nothing and a failing changePswd': {
    causes: [always({ name: 'setPassword', region: EU }, 'deny')],
    layout: { utility: 'cmu', switches: { syncUserExisting: 'ignore' } },
  },
  'an unwritable state': { causes: [always({ name: PUT, secret: STATE, region: US }, 'deny')] },
  'an unwritable secret': {
    causes: [always({ name: PUT, secret: `hsm/payments/${USER}`, region: US }, 'deny')],
  },
  'a kill between two leases': { causes: [killAt({ name: PUT, secret: STATE, region: EU })] },
  'a kill at a refused admin': {
    causes: [corruptAdminSecret, killAt({ name: 'login', user: ADMIN })],
  },
  'a kill at a refused user': {
    causes: [
      (world) => world.hsms.setPassword(USER, WRONG, EU),
      killAt({ name: 'login', region: EU }),
    ],
  },
  'a kill at a write': { causes: [killAt({ name: 'setPassword' })] },
  'a kill at after-change': { causes: [killAt({ name: 'after-change' })] },
  'approvers who never sign': { causes: [stopSigning], layout: { quorum: 2 } },
  'an admin who never signs its login': { causes: [stopSigning], layout: { mfa: true } },
}

test.each(
  Object.entries(FAILURES),
)('three days of jobs with %s fill no secret and lock no user', async (_, { causes, layout }) => {
  const world = await rotatedWorld({
    clusters: [
      { region: US, hsms: 2, certificate: 'absent' },
      { region: EU, hsms: 1, certificate: 'absent' },
    ],
    hooks: true,
    ...layout,
    settings: { everyMs: DAY_MS, ...layout?.settings },
    switches: { loginResetsFailures: false, ...layout?.switches },
  })
  await world.time.pass(DAY_MS)
  for (const cause of causes) cause(world)

  await runThreeDays(world)

  const users = world.hsms.all.flatMap(({ hsm }) => hsm.users)
  expect(users.filter(({ locked }) => locked).map(({ name }) => name)).toEqual([])
  expect(Math.max(...countVersions(world))).toBeLessThan(MAX_VERSIONS / 2)
  // The decisions are for the first password, the person's rotation, and the jobs' rotation.
  expect(world.state(EU)?.decisions.length).toBeLessThanOrEqual(3)
})

/**
 * Starts a job and a check every half hour. If the last two rounds have left no trace, further ones
 * would differ only in the time, so it goes on a day later. `EVERY_JOB=1` plays all 144 rounds.
 */
async function runThreeDays(world: World): Promise<void> {
  const end = world.time.now() + 3 * DAY_MS
  const traces = [tracesIn(world)]
  while (world.time.now() < end) {
    const job = world.start((family) => rotateIfDue(family, { confirm: world.confirm }))
    await world.time.pass(HOUR_MS / 3)
    world.start((family) => checkFamily(family, {}))
    await world.time.pass(HOUR_MS / 6)
    expect({ ...job.end }).not.toMatchObject({ value: { outcome: 'not-due' } })
    traces.push(tracesIn(world))
    if (traces.at(-1) === traces.at(-3) && !process.env['EVERY_JOB']) await world.time.pass(DAY_MS)
  }
}

/** Counts the secrets' versions, the writes to HSMs and the failed logins. */
function tracesIn(world: World): string {
  const logins = world.hsms.all.flatMap(({ hsm }) => [...hsm.logins.values()])
  return [
    countVersions(world),
    world.calls.hsmWrites.length,
    logins.map(({ failed }) => failed),
  ].join()
}

function countVersions(world: World): number[] {
  const names = [STATE, world.secretOf(), ...(world.settings.adminState ? [ADMIN_STATE] : [])]
  return [US, EU].flatMap((region) =>
    names.map((name) => world.cloud.versionsOf(region, name).length),
  )
}

function always(pattern: CallPattern, fault: Fault): Cause {
  return (world) => world.calls.at(pattern, fault, 'always')
}

/**
 * Returns a cause that kills each job at a matching call. Jobs have the even numbers, since they
 * take turns with the checks after the first rotation.
 */
function killAt(pattern: CallPattern): Cause {
  return (world) =>
    world.calls.at(
      pattern,
      (call) => {
        if (call.pid % 2 === 0) call.fault = 'kill-after'
      },
      'always',
    )
}

function corruptAdminSecret(world: World): void {
  world.cloud.write(US, ADMIN_SECRET, WRONG.reveal())
}

function stopSigning(world: World): void {
  world.signingMs = () => DAY_MS
}

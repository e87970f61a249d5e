import { LockstepError } from '../../src/common/errors.js'
import type { Login } from '../../src/common/password.js'
import { stepText } from '../helpers/screens.js'
import { isHook } from '../world/calls.js'
import { ADMIN_PASSWORD, ADMIN_SECRET, ADMIN_STATE, STATE, US } from '../world/layout.js'
import { MAX_READ_LAG_MS, RESPONSE_TIMEOUT_MS } from '../world/world.js'
import { WRONG_ADMIN_PASSWORD } from './admins.js'
import type { Claims, CommandLine } from './commands.js'
import { helpWithKeys, synchronizeClusters } from './key-owners.js'
import { restoreRoutes } from './mishaps.js'
import { EVERY_MS } from './schedule.js'
import { MAX_CREATE_LAG_MS } from './starts.js'
import { MAX_HOOK_MS, PROVISION_MS, type Trial } from './trial.js'

/** Promise 4: once the faults are gone, `repair` and `rotate admin` make every Region right. */
export async function recover(trial: Trial): Promise<void> {
  const { world, layout, random, judge } = trial
  if (random.chance(0.3)) await surviveAlone(trial, random.pick(world.hsms.all).region)
  const adminsFirst = random.chance(0.5)
  if (layout.secondAdmin && adminsFirst) await finishAdmins(trial)

  let repair = await insist(trial, { command: 'repair', skip: [] })
  // Exception "hidden-owner": a key can't be shared on an HSM whose refusal of its owner is hidden.
  if (!repair?.repaired.length && isRefusalHidden(trial) && hasFailedToShare(trial)) {
    await insist(trial, { command: 'rollback', skip: [] })
    repair = await insist(trial, { command: 'repair', skip: [] })
  }
  if (!repair?.repaired.length) return judge.fail(4, "the last repair doesn't succeed")
  await world.time.pass(RESPONSE_TIMEOUT_MS)
  const served = world.served(world.settings.members[0].region)
  const refusing = world.hsms.all.find((hsm) => !judge.accepts(hsm, served))
  if (refusing) return judge.fail(4, `${refusing.hsmId} is wrong after the last repair`)

  if (layout.secondAdmin && !adminsFirst) await finishAdmins(trial)
  if (random.chance(0.25))
    await (world.settings.everyMs ? awaitNextRotation(trial) : requireReady(trial))
  await startColdCluster(trial)
}

async function requireReady(trial: Trial): Promise<void> {
  const { world, judge } = trial
  if (isRefusalHidden(trial)) return
  const check = await insist(trial, { command: 'check', skip: [] })
  if (check?.ready.length !== world.settings.regions.length)
    judge.fail(4, "the family isn't ready after the last repair")
}

/** Exception "hidden-refusal": if logins hide that one HSM refuses, they end by locking the user there. */
export function isRefusalHidden({ world, judge }: Trial): boolean {
  const hidden = world.hsms.all.filter((hsm) => judge.accepts(hsm, world.served(hsm.region)))
  return hidden.some(({ hsmId, region }) =>
    world
      .served(region)
      .some(({ user, password }) => !world.hsms.accept(user.name, password, hsmId)),
  )
}

function hasFailedToShare({ world, runs }: Trial): boolean {
  const pid = runs.at(-1)?.process.pid ?? 0
  return world.calls.matching({ pid, name: 'shareKey', outcome: 'failed' }).length > 0
}

/** `rotate admin` doubles a story's time, so it's mostly left out if there is nothing to finish. */
async function finishAdmins(trial: Trial): Promise<void> {
  const { world, random } = trial
  const isUnfinished = world.settings.regions.some(
    (region) => world.state(region, ADMIN_STATE)?.changing,
  )
  if (!isUnfinished && random.chance(0.7)) return
  const claims = await insist(trial, { command: 'admin', skip: [] })
  if (!claims?.repaired.length) trial.judge.fail(4, "the last rotate admin doesn't succeed")
}

/** A cold cluster starts with the first passwords of all, and one command makes it work. */
async function startColdCluster(trial: Trial): Promise<void> {
  const { world, random, judge, log } = trial
  const cold = trial.findStartable()
  if (cold === undefined) return
  const { region, clusterId } = cold
  const failover = trial.failoverTo(region)
  const isByHand = world.hsms.in(clusterId).length === 0 && random.chance(0.2)
  if (isByHand) {
    log.say(`${clusterId} starts`)
    judge.admins.added(world.hsms.add(clusterId))
    judge.excuse(clusterId)
    await attempt(trial, random.pick([{ command: 'repair', skip: [] }, failover]))
  } else {
    await attempt(trial, { ...failover, start: [region] })
  }
  // Exception "stranded-hsm": a cluster's second HSM may start with older passwords than its first.
  if (judge.admins.findStranded().length > 0) return
  const active = world.hsms.in(clusterId).filter(({ state }) => state === 'ACTIVE')
  const accepts = world.hsms.in(region).every((hsm) => judge.accepts(hsm, world.served(region)))
  if (!accepts || active.length < (isByHand ? 1 : 2))
    judge.fail(4, `one command doesn't make ${clusterId} work`)
}

/** However often jobs have failed, they go on after a repair, unless a person has rolled back. */
async function awaitNextRotation(trial: Trial): Promise<void> {
  const { world, judge } = trial
  await world.time.pass(EVERY_MS)
  const isRolledBack = world.state(US)?.decisions.at(-1)?.kind === 'rollback'
  const result = await attempt(trial, { command: 'job', skip: [] })
  if (result instanceof Error || (result?.summary !== 'done' && !isRolledBack))
    judge.fail('of the schedule', "a job doesn't rotate after the last repair")
}

/** Late commands to HSMs and secrets are still on their way afterward, and killed runs keep their leases. */
export async function endFaults(trial: Trial): Promise<void> {
  const { world, random } = trial
  world.signingMs = () => 0
  world.cloud.provisionMs = PROVISION_MS
  await world.time.pass(0)
  for (const process of world.processes) {
    if (random.chance(0.3)) process.kill()
    while (process.resume().state === 'running') await process.stopped()
  }
  const askedAt = world.calls.matching({ name: 'CreateHsm' }).at(-1)?.sentAt ?? 0
  await world.time.pass(askedAt + MAX_CREATE_LAG_MS - world.time.now())
  restoreRoutes(trial)
  world.applications.stopStrays()
  const lateHooks = world.calls.all.filter((call) => isHook(call) && call.isAnswered === null)
  const quietAt = Math.max(0, ...lateHooks.map(({ sentAt }) => sentAt + MAX_HOOK_MS))
  await world.time.pass(quietAt - world.time.now())
  // Exception "full-state": a state that a dozen long runs have nearly filled takes new versions only a day later.
  const versions = world.settings.regions.map(
    (region) => world.cloud.versionsOf(region, STATE).length,
  )
  if (Math.max(...versions) > 80) await world.time.pass(24 * 3_600_000)
  correctAdminSecrets(trial)
}

/** Once `admin-state` has passwords, lockstep must do without this help. */
function correctAdminSecrets({ world, layout }: Trial): void {
  for (const region of world.settings.regions) {
    const state = layout.secondAdmin ? world.state(region, ADMIN_STATE) : null
    const isSpoiled = world.cloud.read(region, ADMIN_SECRET) === WRONG_ADMIN_PASSWORD.reveal()
    if (isSpoiled && !state?.generations.length)
      world.cloud.write(region, ADMIN_SECRET, ADMIN_PASSWORD.reveal())
  }
}

/** Promise 1: a Region that serves passwords of its state can be made to work without any other. */
async function surviveAlone(trial: Trial, region: string): Promise<void> {
  const { world, layout, random, judge } = trial
  if (!servesStored(trial, region)) return
  const skip = world.settings.regions.filter((other) => other !== region)
  // Exception "hidden-refusal": if a login hides that one HSM has locked or lacks the user, only a repair fixes that.
  const canFailOver = layout.switches?.cliLoginRefusedByOne !== 'success'
  const command = canFailOver && random.chance(0.7) ? 'failover' : 'repair'
  // This promise is about passwords. Whether the steps also bring lost shares back is promise 10.
  world.hsms.shareKeys(
    world.settings.users.map(({ name }) => name),
    region,
  )
  const claims = await insist(trial, { command, skip })
  if (!claims?.working.includes(region) && !claims?.repaired.includes(region))
    judge.fail(1, `a ${command} doesn't make ${region} work alone`)
}

function servesStored({ world }: Trial, region: string): boolean {
  const { users, alternate } = world.settings
  const generations = world.state(region)?.generations ?? []
  const stored = world
    .served(region)
    .filter(({ user, password }) =>
      generations.some(({ passwords }) => passwords[`CU:${user.name}`] === password.reveal()),
    )
  return stored.length === (alternate ? 1 : users.length)
}

/** Runs a command, and again with each flag that its error names. It returns null if that doesn't help. */
async function insist(trial: Trial, line: CommandLine): Promise<Claims | null> {
  const result = await attempt(trial, line)
  if (result === null) return null
  const error = result instanceof Error ? result : result.error
  const hasHelped = !(result instanceof Error) && helpWithKeys(trial, result.next)
  if (hasHelped) return insist(trial, line)
  if (error === null) return result as Claims
  const next = error instanceof LockstepError && followRemedy(trial, line, stepText(error.remedy))
  return next ? insist(trial, next) : null
}

/** Runs a command once, after a person has done what `Admins` exempts. It returns null after a verdict. */
export async function attempt(trial: Trial, line: CommandLine): Promise<Claims | Error | null> {
  const { world, layout, judge } = trial
  await world.time.pass(MAX_READ_LAG_MS + 1)
  if (judge.verdict !== null) return null
  // Exception "no-hook": without `before-change`, a person must stop the applications.
  if (layout.hooks !== true)
    for (const region of world.settings.regions) world.applications.stop(region)
  synchronizeClusters(trial)
  for (const { hsmId } of judge.admins.findStranded()) world.hsms.remove(hsmId)
  const restored = world.settings.members
    .filter(({ region, clusterId }) => judge.admins.hasAdoptedWrong(region, clusterId))
    .map(({ clusterId }) => clusterId)
  const { end } = await trial.start({ ...line, restored }).process.stopped()
  return end === null || 'error' in end ? null : end.value
}

function followRemedy(trial: Trial, line: CommandLine, remedy: string): CommandLine | null {
  if (remedy.includes('--take-over') && !line.takeOver) return { ...line, takeOver: true }
  // Exception "stranded-hsm": once that HSM is replaced, a person adds --retry, which no error names.
  const wasStranded = trial.judge.admins.hasHadStray && remedy.includes('started from a backup')
  if ((remedy.includes('--retry') || wasStranded) && !line.retry) return { ...line, retry: true }
  if (remedy.includes('--current-password') && !line.current)
    return { ...line, current: currentLogins(trial, line) }
  // Exception "unknown-password": if a user's password is neither stored, served nor accepted, only a rotation helps.
  const isUnknown = line.current && line.current.length < trial.servedUsers().length
  if (remedy.includes('rotate start') && line.command !== 'rotate' && isUnknown)
    return { ...line, command: 'rotate', takeOver: true }
  return remedy.includes('Try again') ? line : null
}

/** A person gives what a Region serves, or else a password of their own that a cluster accepts. */
export function currentLogins(trial: Trial, { skip }: CommandLine): Login[] {
  const { world, judge } = trial
  const members = world.settings.members.filter(({ region }) => !skip.includes(region))
  const served = members.flatMap(({ region }) => world.served(region))
  return trial.servedUsers(members[0]?.region).flatMap((user) => {
    const password =
      served.find((login) => login.user.name === user.name)?.password ??
      judge.handMade.findLast((one) =>
        members.some(({ clusterId }) => world.hsms.accept(user.name, one, clusterId)),
      )
    return password === undefined ? [] : { user, password }
  })
}

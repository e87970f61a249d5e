import type { Call } from '../world/calls.js'
import type { PlacedHsm } from '../world/hsms.js'
import { ADMIN_SECRET, US } from '../world/layout.js'
import { WRONG_ADMIN_PASSWORD } from './admin-checker.js'
import type { Scenario } from './scenario.js'

/** What people, applications and AWS do to a family, between commands or in the middle of one. */
const WORLD_FAULTS: readonly ((scenario: Scenario) => void)[] = [
  changeHsmByHand,
  changeRegionByHand,
  overwriteSecret,
  corruptAdminSecret,
  lockOrDeleteUser,
  restartApplications,
  restartApplications,
  startStrayClient,
  startStrayClient,
  unshareKeys,
  makeKeys,
  loseRegion,
  loseRegion,
  loseHsm,
  restoreRoutes,
  addHsm,
  addHsm,
  changeClusterState,
  dropConnections,
  dropConnections,
]

/** Causes one of the `WORLD_FAULTS`. */
export function disturbWorld(scenario: Scenario): void {
  scenario.random.pick(WORLD_FAULTS)(scenario)
  scenario.checker.done.onFault()
}

/** Lets a Region come back from an outage with an HSM or a cluster that is DEGRADED. */
export function degradeRegion({ world, random, log, checker }: Scenario, region: string): void {
  const hsm = world.hsms.in(region).findLast(({ state }) => state === 'ACTIVE')
  if (hsm === undefined) return
  const isOfHsm = world.hsms.in(hsm.clusterId).length > 1 && random.chance(0.7)
  log.add(`${isOfHsm ? hsm.hsmId : hsm.clusterId} is DEGRADED`)
  if (isOfHsm) hsm.state = 'DEGRADED'
  else world.hsms.clusterStates.set(hsm.clusterId, 'DEGRADED')
  checker.done.onFault()
}

/** Brings back all Regions and HSMs. */
export function restoreRoutes(scenario: Scenario): void {
  const { world, log } = scenario
  log.add('all Regions and HSMs answer')
  for (const region of world.settings.regions) world.setLost(region, false)
  world.cloud.disturb(world.settings.regions, 'outage', 0)
  world.hsms.clusterStates.clear()
  for (const hsm of world.hsms.all) activate(scenario, hsm)
}

/**
 * Makes one or two keys on one cluster, as applications do. Some get a label that another cluster
 * already has.
 */
export function makeKeys(scenario: Scenario, place?: string): void {
  const { world, layout, random, log, keyLabels } = scenario
  const { region, clusterId } = random.pick(world.hsms.in(place)) ?? random.pick(world.hsms.all)
  const running = world.applications.running.get(region)?.map(({ user }) => user)
  if (!scenario.hasKeys || (layout.hooks && !running)) return
  for (let remaining = random.upTo(2); remaining > 0; remaining--) {
    const owner = random.pick(running?.length ? running : scenario.publishedUsers(region)).name
    const others = world.settings.users.map(({ name }) => name).filter((name) => name !== owner)
    const sharedWith = layout.alternate && random.chance(0.5) ? others : []
    const clusterLabels = world.hsms
      .in(clusterId)
      .flatMap(({ hsmId }) => world.hsms.labelsIn(hsmId))
    const seed = `key-${keyLabels.length + 1}`
    const label =
      (random.chance(0.4) && keyLabels.find((used) => !clusterLabels.includes(used))) || seed
    const isPair = random.chance(0.3)
    keyLabels.push(label)
    log.add(
      `${owner} makes ${isPair ? 'the pair ' : ''}${label} on ${clusterId}, shared with [${sharedWith}]`,
    )
    world.hsms.makeKey(clusterId, label, { owner, isPair, seed, sharedWith })
  }
}

/** Makes AWS fail in the call's Region or in all, usually for less time than lockstep retries. */
export function disturbAws({ world, random, log }: Scenario, { region = US }: Call): void {
  const regions = random.chance(0.5) ? [region] : world.settings.regions
  const kind = random.pick(['outage', 'throttling'])
  const seconds = random.pick([2, 8, 8, 60, 240, 400])
  log.add(`AWS has ${seconds} s of ${kind} in ${regions}`)
  world.cloud.disturb(regions, kind, seconds * 1000)
}

function changeHsmByHand(scenario: Scenario): void {
  const { world, random, log, checker } = scenario
  const { name } = random.pick(world.settings.users)
  const place = randomPlace(scenario)
  const password = scenario.inventPassword()
  log.add(`a person sets ${name} to ${log.aliasOf(password)} on ${place}`)
  world.hsms.setPassword(name, password, place)
  checker.excuse(place)
}

/** Changes a password in both a Region's secret and its HSMs, as a person does after a leak. */
function changeRegionByHand(scenario: Scenario): void {
  const region = overwriteSecret(scenario)
  if (region === null) return
  scenario.log.add(`a person sets what ${region} published on its HSMs`)
  for (const { user, password } of scenario.world.published(region))
    scenario.world.hsms.setPassword(user.name, password, region)
}

/**
 * Puts another password into a random Region's secret. Returns that Region, or null if the family
 * has no secret.
 */
function overwriteSecret(scenario: Scenario): string | null {
  const { world, layout, random, log, checker } = scenario
  if (layout.secrets === 'none') return null
  const region = random.pick(world.settings.regions)
  const { name } = random.pick(scenario.publishedUsers(region))
  const password = random.chance(0.3)
    ? random.pick(checker.manualPasswords)
    : scenario.inventPassword()
  // Whoever changes a password by hand puts it where the applications look for it.
  scenario.editor.moveApplications()
  log.add(`another tool puts ${name} with ${log.aliasOf(password)} into the secret in ${region}`)
  world.overwriteSecret(region, password, name)
  checker.intent.onSecretOverwritten(region)
  checker.excuse(region)
  return region
}

function corruptAdminSecret({ world, random, log, checker }: Scenario): void {
  const region = random.pick(world.settings.regions)
  log.add(`a person puts a wrong password into the admin's secret in ${region}`)
  world.cloud.write(region, ADMIN_SECRET, WRONG_ADMIN_PASSWORD.reveal())
  checker.admins.secretCorruptedAt = world.time.now()
}

/**
 * Locks or deletes a user on an HSM or a cluster. The first HSM keeps its users, because lockstep
 * assumes a typo if no HSM has a user.
 */
function lockOrDeleteUser(scenario: Scenario): void {
  const { world, random, log, checker } = scenario
  const { name } = random.pick(world.settings.users)
  const place = randomPlace(scenario)
  const deletes = random.chance(0.6) && world.hsms.in(place)[0] !== world.hsms.all[0]
  log.add(`${name} is ${deletes ? 'deleted' : 'locked'} on ${place}`)
  if (deletes) world.hsms.deleteUser(name, place)
  else world.hsms.lock(name, place)
  checker.excuse(place)
}

/** Restarts a Region's applications. In the middle of a change, they block it or lock the user. */
function restartApplications({ world, random, log, checker }: Scenario): void {
  const region = random.pick(world.settings.regions)
  const credentials = world.readByApplications(region)
  log.add(`applications start in ${region}`)
  if (!world.acceptsPublished(region)) checker.excuse(region)
  world.applications.start(region, credentials)
}

/** Logs in a client that no hook stops, which blocks every change of its user. */
function startStrayClient(scenario: Scenario): void {
  const { world, log } = scenario
  const place = randomPlace(scenario)
  log.add(`a client that no hook stops logs in on ${place}`)
  world.applications.startStray(
    place,
    world.readByApplications(world.hsms.in(place)[0]?.region ?? US),
  )
}

/** Unshares all keys of a cluster, as if it had been restored from an old backup. */
function unshareKeys({ world, layout, random, log, checker }: Scenario): void {
  if (!layout.alternate) return
  const { clusterId } = random.pick(world.hsms.all)
  log.add(`no key is shared on ${clusterId} anymore`)
  world.hsms.shareKeys([], clusterId)
  checker.userSwitches.unsharedAt.set(clusterId, world.time.now())
  checker.excuse(clusterId)
}

function loseRegion({ world, random, log }: Scenario): void {
  const region = random.pick(world.settings.regions)
  log.add(`${region} is lost`)
  world.setLost(region)
}

function loseHsm({ world, random, log }: Scenario): void {
  const { hsmId } = random.pick(world.hsms.all)
  log.add(`${hsmId} is cut off`)
  world.hsms.setReachable(hsmId, false)
}

/** Makes AWS list a cluster as degraded or being modified. Its HSMs keep working. */
function changeClusterState({ world, random, log }: Scenario): void {
  const { clusterId } = random.pick(world.hsms.all)
  const state = random.pick(['DEGRADED', 'MODIFY_IN_PROGRESS'])
  log.add(`${clusterId} is ${state}`)
  world.hsms.clusterStates.set(clusterId, state)
}

function dropConnections({ world, random, log }: Scenario): void {
  const isUnreachable = random.chance(0.5)
  const share = random.pick([1, 0.5])
  const which = share === 1 ? 'all' : 'some'
  log.add(`${which} connections to the HSMs are dropped${isUnreachable ? ' without a word' : ''}`)
  for (const process of world.processes)
    process.dropConnections(isUnreachable, () => random.chance(share))
}

/** Adds an HSM, which starts a cold cluster, joins a running one, or replaces an HSM. */
function addHsm(scenario: Scenario): void {
  const { world, random, log, checker } = scenario
  const { members } = world.settings
  const cold = members.find(({ clusterId }) => world.hsms.in(clusterId).length === 0)
  const { clusterId } = cold ?? random.pick(members)
  const added = world.hsms.add(clusterId, 'CREATE_IN_PROGRESS')
  const readyMs = random.pick([0, 0, 5_000, 300_000])
  log.add(`${added.hsmId} joins ${clusterId}, which takes ${readyMs / 1000} s`)
  checker.excuse(added.hsmId)
  checker.admins.onHsmAdded(added)
  checker.coldStarts.onHsmAdded(added)
  world.time.after(readyMs, () => activate(scenario, added))
  const replaced = random.pick(world.hsms.in(clusterId))
  // The new HSM may miss a change of the admins, and then have to be deleted too.
  const [kept] = world.hsms.in(scenario.layout.secondAdmin ? clusterId : undefined)
  if (replaced === added || replaced === kept || random.chance(0.5)) return
  log.add(`${replaced.hsmId} is deleted`)
  world.hsms.remove(replaced.hsmId)
}

function activate({ checker }: Scenario, hsm: PlacedHsm): void {
  if (hsm.state !== 'ACTIVE') checker.excuse(hsm.hsmId)
  hsm.state = 'ACTIVE'
}

function randomPlace({ world, random }: Scenario): string {
  const { hsmId, clusterId } = random.pick(world.hsms.all)
  return random.pick([hsmId, clusterId])
}

import type { Call } from '../world/calls.js'
import type { PlacedHsm } from '../world/hsms.js'
import { ADMIN_SECRET, US } from '../world/layout.js'
import { WRONG_ADMIN_PASSWORD } from './admins.js'
import type { Scenario } from './scenario.js'

/** What people, applications and AWS do to a family, between commands or in the middle of one. */
export const WORLD_FAULTS: readonly ((scenario: Scenario) => void)[] = [
  changeHsmByHand,
  changeRegionByHand,
  overwriteSecret,
  spoilAdminSecret,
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

/** Brings back all Regions and HSMs. */
export function restoreRoutes(scenario: Scenario): void {
  const { world, log } = scenario
  log.say('all Regions and HSMs answer')
  for (const region of world.settings.regions) world.setLost(region, false)
  world.cloud.disturb(world.settings.regions, 'outage', 0)
  world.hsms.clusterStates.clear()
  for (const hsm of world.hsms.all) activate(scenario, hsm)
}

/** Applications make keys on one cluster, and seldom one with a label that another cluster has. */
export function makeKeys(scenario: Scenario, place?: string): void {
  const { world, layout, random, log, labels } = scenario
  const { region, clusterId } = random.pick(world.hsms.in(place)) ?? random.pick(world.hsms.all)
  const running = world.applications.running.get(region)?.map(({ user }) => user)
  if (!scenario.hasKeys || (layout.hooks && !running)) return
  for (let left = random.upTo(2); left > 0; left--) {
    const owner = random.pick(running?.length ? running : scenario.publishedUsers(region)).name
    const others = world.settings.users.map(({ name }) => name).filter((name) => name !== owner)
    const sharedWith = layout.alternate && random.chance(0.5) ? others : []
    const here = world.hsms.in(clusterId).flatMap(({ hsmId }) => world.hsms.labelsIn(hsmId))
    const seed = `key-${labels.length + 1}`
    const label = (random.chance(0.4) && labels.find((one) => !here.includes(one))) || seed
    const isPair = random.chance(0.3)
    labels.push(label)
    log.say(
      `${owner} makes ${isPair ? 'the pair ' : ''}${label} on ${clusterId}, shared with [${sharedWith}]`,
    )
    world.hsms.makeKey(clusterId, label, { owner, isPair, seed, sharedWith })
  }
}

/** AWS fails in one Region or in all, mostly for less time than lockstep keeps trying. */
export function disturbAws({ world, random, log }: Scenario, { region = US }: Call): void {
  const regions = random.chance(0.5) ? [region] : world.settings.regions
  const kind = random.pick(['outage', 'throttling'])
  const seconds = random.pick([2, 8, 8, 60, 240, 400])
  log.say(`AWS has ${seconds} s of ${kind} in ${regions}`)
  world.cloud.disturb(regions, kind, seconds * 1000)
}

function changeHsmByHand(scenario: Scenario): void {
  const { world, random, log, checker } = scenario
  const { name } = random.pick(world.settings.users)
  const place = randomPlace(scenario)
  const password = scenario.inventPassword()
  log.say(`a person sets ${name} to ${log.nameOf(password)} on ${place}`)
  world.hsms.setPassword(name, password, place)
  checker.excuse(place)
}

/** After a leak, a person changes both the HSMs and the secret. */
function changeRegionByHand(scenario: Scenario): void {
  const region = overwriteSecret(scenario)
  if (region === null) return
  scenario.log.say(`a person sets what ${region} published on its HSMs`)
  for (const { user, password } of scenario.world.published(region))
    scenario.world.hsms.setPassword(user.name, password, region)
}

/** Returns the secret's Region, or null if the family has no secret. */
function overwriteSecret(scenario: Scenario): string | null {
  const { world, layout, random, log, checker } = scenario
  if (layout.secrets === 'none') return null
  const region = random.pick(world.settings.regions)
  const { name } = random.pick(scenario.publishedUsers(region))
  const password = random.chance(0.3) ? random.pick(checker.handMade) : scenario.inventPassword()
  log.say(`another tool puts ${name} with ${log.nameOf(password)} into the secret in ${region}`)
  world.overwriteSecret(region, password, name)
  checker.intentions.overwritten(region)
  checker.excuse(region)
  return region
}

function spoilAdminSecret({ world, random, log, checker }: Scenario): void {
  const region = random.pick(world.settings.regions)
  log.say(`a person puts a wrong password into the admin's secret in ${region}`)
  world.cloud.write(region, ADMIN_SECRET, WRONG_ADMIN_PASSWORD.reveal())
  checker.admins.spoiledAt = world.time.now()
}

/** The first HSM keeps its users, because lockstep takes a user that none has for a typo. */
function lockOrDeleteUser(scenario: Scenario): void {
  const { world, random, log, checker } = scenario
  const { name } = random.pick(world.settings.users)
  const place = randomPlace(scenario)
  const deletes = random.chance(0.6) && world.hsms.in(place)[0] !== world.hsms.all[0]
  log.say(`${name} is ${deletes ? 'deleted' : 'locked'} on ${place}`)
  if (deletes) world.hsms.deleteUser(name, place)
  else world.hsms.lock(name, place)
  checker.excuse(place)
}

/** Applications also start in the middle of a change, and then block it or lock the user. */
function restartApplications({ world, random, log, checker }: Scenario): void {
  const region = random.pick(world.settings.regions)
  const published = world.published(region)
  log.say(`applications start in ${region}`)
  if (!world.works(region)) checker.excuse(region)
  world.applications.start(region, published)
}

/** A client that no hook stops blocks every change of its user. */
function startStrayClient(scenario: Scenario): void {
  const { world, log } = scenario
  const place = randomPlace(scenario)
  log.say(`a client that no hook stops logs in on ${place}`)
  world.applications.startStray(place, world.published(world.hsms.in(place)[0]?.region ?? US))
}

/** A cluster that was restored from an old backup has its keys, but hasn't shared them. */
function unshareKeys({ world, layout, random, log, checker }: Scenario): void {
  if (!layout.alternate) return
  const { clusterId } = random.pick(world.hsms.all)
  log.say(`no key is shared on ${clusterId} anymore`)
  world.hsms.shareKeys([], clusterId)
  checker.switches.unsharedAt.set(clusterId, world.time.now())
  checker.excuse(clusterId)
}

function loseRegion({ world, random, log }: Scenario): void {
  const region = random.pick(world.settings.regions)
  log.say(`${region} is lost`)
  world.setLost(region)
}

function loseHsm({ world, random, log }: Scenario): void {
  const { hsmId } = random.pick(world.hsms.all)
  log.say(`${hsmId} is cut off`)
  world.hsms.setReachable(hsmId, false)
}

/** The cluster's HSMs keep working meanwhile. */
function changeClusterState({ world, random, log }: Scenario): void {
  const { clusterId } = random.pick(world.hsms.all)
  const state = random.pick(['DEGRADED', 'MODIFY_IN_PROGRESS'])
  log.say(`${clusterId} is ${state}`)
  world.hsms.clusterStates.set(clusterId, state)
}

function dropConnections({ world, random, log }: Scenario): void {
  const isUnreachable = random.chance(0.5)
  const share = random.pick([1, 0.5])
  const which = share === 1 ? 'all' : 'some'
  log.say(`${which} connections to the HSMs are dropped${isUnreachable ? ' without a word' : ''}`)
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
  log.say(`${added.hsmId} joins ${clusterId}, which takes ${readyMs / 1000} s`)
  checker.excuse(added.hsmId)
  checker.admins.added(added)
  checker.starts.added(added)
  world.time.after(readyMs, () => activate(scenario, added))
  const replaced = random.pick(world.hsms.in(clusterId))
  // The new HSM may miss a change of the admins, and then have to be deleted too.
  const [kept] = world.hsms.in(scenario.layout.secondAdmin ? clusterId : undefined)
  if (replaced === added || replaced === kept || random.chance(0.5)) return
  log.say(`${replaced.hsmId} is deleted`)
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

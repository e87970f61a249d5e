import type { PlacedHsm } from '../world/hsms.js'
import { ADMIN_SECRET, US } from '../world/layout.js'
import { WRONG_ADMIN_PASSWORD } from './admins.js'
import type { Trial } from './trial.js'

/** What people, applications and AWS do to a family, between commands or in the middle of one. */
export const MISHAPS: readonly ((trial: Trial) => void)[] = [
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
export function restoreRoutes(trial: Trial): void {
  const { world, log } = trial
  log.say('all Regions and HSMs answer')
  for (const region of world.settings.regions) world.setLost(region, false)
  world.hsms.clusterStates.clear()
  for (const hsm of world.hsms.all) activate(trial, hsm)
}

/** Applications make keys on one cluster, and seldom one with a label that another cluster has. */
export function makeKeys(trial: Trial): void {
  const { world, layout, random, log, labels } = trial
  const { region, clusterId } = random.pick(world.hsms.all)
  const running = world.applications.running.get(region)?.map(({ user }) => user)
  if (!trial.hasKeys || (layout.hooks && !running)) return
  for (let left = random.upTo(2); left > 0; left--) {
    const owner = random.pick(running?.length ? running : trial.servedUsers(region)).name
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

function changeHsmByHand(trial: Trial): void {
  const { world, random, log, judge } = trial
  const { name } = random.pick(world.settings.users)
  const place = randomPlace(trial)
  const password = trial.inventPassword()
  log.say(`a person sets ${name} to ${log.nameOf(password)} on ${place}`)
  world.hsms.setPassword(name, password, place)
  judge.excuse(place)
}

/** After a leak, a person changes both the HSMs and the secret. */
function changeRegionByHand(trial: Trial): void {
  const region = overwriteSecret(trial)
  if (region === null) return
  trial.log.say(`a person sets what ${region} serves on its HSMs`)
  for (const { user, password } of trial.world.served(region))
    trial.world.hsms.setPassword(user.name, password, region)
}

/** Returns the secret's Region, or null if the family has no secret. */
function overwriteSecret(trial: Trial): string | null {
  const { world, layout, random, log, judge } = trial
  if (layout.secrets === 'none') return null
  const region = random.pick(world.settings.regions)
  const { name } = random.pick(trial.servedUsers(region))
  const password = random.chance(0.3) ? random.pick(judge.handMade) : trial.inventPassword()
  log.say(`another tool puts ${name} with ${log.nameOf(password)} into the secret in ${region}`)
  world.overwriteSecret(region, password, name)
  judge.intentions.overwritten(region)
  judge.excuse(region)
  return region
}

function spoilAdminSecret({ world, random, log, judge }: Trial): void {
  const region = random.pick(world.settings.regions)
  log.say(`a person puts a wrong password into the admin's secret in ${region}`)
  world.cloud.write(region, ADMIN_SECRET, WRONG_ADMIN_PASSWORD.reveal())
  judge.admins.spoiledAt = world.time.now()
}

/** The first HSM keeps its users, because lockstep takes a user that none has for a typo. */
function lockOrDeleteUser(trial: Trial): void {
  const { world, random, log, judge } = trial
  const { name } = random.pick(world.settings.users)
  const place = randomPlace(trial)
  const deletes = random.chance(0.6) && world.hsms.in(place)[0] !== world.hsms.all[0]
  log.say(`${name} is ${deletes ? 'deleted' : 'locked'} on ${place}`)
  if (deletes) world.hsms.deleteUser(name, place)
  else world.hsms.lock(name, place)
  judge.excuse(place)
}

/** Applications also start in the middle of a change, and then block it or lock the user. */
function restartApplications({ world, random, log, judge }: Trial): void {
  const region = random.pick(world.settings.regions)
  const served = world.served(region)
  log.say(`applications start in ${region}`)
  if (!world.works(region)) judge.excuse(region)
  world.applications.start(region, served)
}

/** A client that no hook stops blocks every change of its user. */
function startStrayClient(trial: Trial): void {
  const { world, log } = trial
  const place = randomPlace(trial)
  log.say(`a client that no hook stops logs in on ${place}`)
  world.applications.startStray(place, world.served(world.hsms.in(place)[0]?.region ?? US))
}

/** A cluster that was restored from an old backup has its keys, but hasn't shared them. */
function unshareKeys({ world, layout, random, log, judge }: Trial): void {
  if (!layout.alternate) return
  const { clusterId } = random.pick(world.hsms.all)
  log.say(`no key is shared on ${clusterId} anymore`)
  world.hsms.shareKeys([], clusterId)
  judge.excuse(clusterId)
}

function loseRegion({ world, random, log }: Trial): void {
  const region = random.pick(world.settings.regions)
  log.say(`${region} is lost`)
  world.setLost(region)
}

function loseHsm({ world, random, log }: Trial): void {
  const { hsmId } = random.pick(world.hsms.all)
  log.say(`${hsmId} is cut off`)
  world.hsms.setReachable(hsmId, false)
}

/** The cluster's HSMs keep working meanwhile. */
function changeClusterState({ world, random, log }: Trial): void {
  const { clusterId } = random.pick(world.hsms.all)
  const state = random.pick(['DEGRADED', 'MODIFY_IN_PROGRESS'])
  log.say(`${clusterId} is ${state}`)
  world.hsms.clusterStates.set(clusterId, state)
}

function dropConnections({ world, random, log }: Trial): void {
  const isSilent = random.chance(0.5)
  const share = random.pick([1, 0.5])
  const which = share === 1 ? 'all' : 'some'
  log.say(`${which} connections to the HSMs are dropped${isSilent ? ' without a word' : ''}`)
  for (const process of world.processes)
    process.dropConnections(isSilent, () => random.chance(share))
}

/** Adds an HSM, which starts a cold cluster, joins a running one, or replaces an HSM. */
function addHsm(trial: Trial): void {
  const { world, random, log, judge } = trial
  const { members } = world.settings
  const cold = members.find(({ clusterId }) => world.hsms.in(clusterId).length === 0)
  const { clusterId } = cold ?? random.pick(members)
  const added = world.hsms.add(clusterId, 'CREATE_IN_PROGRESS')
  const readyMs = random.pick([0, 0, 5_000, 300_000])
  log.say(`${added.hsmId} joins ${clusterId}, which takes ${readyMs / 1000} s`)
  judge.excuse(added.hsmId)
  judge.admins.added(added)
  judge.starts.added(added)
  world.time.after(readyMs, () => activate(trial, added))
  const replaced = random.pick(world.hsms.in(clusterId))
  // The new HSM may miss a change of the admins, and then have to be deleted too.
  const [kept] = world.hsms.in(trial.layout.secondAdmin ? clusterId : undefined)
  if (replaced === added || replaced === kept || random.chance(0.5)) return
  log.say(`${replaced.hsmId} is deleted`)
  world.hsms.remove(replaced.hsmId)
}

function activate({ judge }: Trial, hsm: PlacedHsm): void {
  if (hsm.state !== 'ACTIVE') judge.excuse(hsm.hsmId)
  hsm.state = 'ACTIVE'
}

function randomPlace({ world, random }: Trial): string {
  const { hsmId, clusterId } = random.pick(world.hsms.all)
  return random.pick([hsmId, clusterId])
}

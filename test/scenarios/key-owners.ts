// Simulates the work that lockstep leaves to the owners of keys. They do it only when a screen asks
// for it.

import type { Step } from '../../src/core/steps/step.js'
import { stepText } from '../assertions/screens.js'
import { isOrphaned, isTwin, keysSeenBy, namesWithPassword } from './key-checker.js'
import type { Scenario } from './scenario.js'

/** Does what a step asks of a key's owner, and tells whether that has changed a key. */
export function actAsKeyOwner(scenario: Scenario, step: Step | null): boolean {
  const text = stepText(step)
  const linesBefore = scenario.log.lines.length
  returnKeysToOwners(scenario, step)
  const asksToCompare = text.includes('Compare the keys')
  if (asksToCompare) copyByHand(scenario)
  // A key that only its owner sees looks like a missing one, if lockstep can't log in as that
  // owner.
  if (asksToCompare || /share (them|the keys) in/i.test(text)) shareByHand(scenario)
  if (text.includes('"users list"')) restoreUsers(scenario)
  return scenario.log.lines.length > linesBefore
}

/**
 * Copies each key to all HSMs of its cluster, as AWS does.
 * Exception "partial-key": lockstep leaves a key that only some HSMs of a cluster have to AWS.
 */
export function synchronizeClusters({ world }: Scenario): void {
  for (const { hsm, clusterId } of world.hsms.all) {
    const keys = world.hsms.in(clusterId).flatMap((sibling) => [...sibling.hsm.keys.values()])
    for (const key of keys) if (!hsm.keys.has(key.reference)) hsm.keys.set(key.reference, key)
  }
}

/**
 * Gives each user that was created again its keys back, if a screen points to that, and tells whether
 * there was one.
 * Exception "new-user": a person has to delete such a user, and copy it with its former ID.
 */
export function returnKeysToOwners({ world, checker, log }: Scenario, step: Step | null): boolean {
  if (!stepText(step).includes('A re-created user')) return false
  const linesBefore = log.lines.length
  for (const placed of world.hsms.all) {
    for (const [reference, stored] of placed.hsm.keys) {
      if (!isOrphaned(placed, stored)) continue
      const { ownerId: _, ...key } = stored
      log.add(`a person gives ${reference} back to ${key.owner} on ${placed.hsmId}`)
      placed.hsm.keys.set(reference, key)
      checker.done.onFault()
      checker.deletions.onOwnerReturned(reference)
    }
  }
  return log.lines.length > linesBefore
}

/** Copies each user to the HSMs that lack it, as a person would. */
function restoreUsers({ world, checker, log }: Scenario): void {
  for (const { name } of world.settings.users) {
    const user = world.hsms.all.map(({ hsm }) => hsm.findByName(name)).find(Boolean)
    for (const { hsm, hsmId } of world.hsms.all) {
      if (user === undefined || hsm.findByName(name)) continue
      log.add(`a person copies ${name} to ${hsmId}`)
      hsm.put({ ...user, id: hsm.nextId() })
      checker.excuse(hsmId)
    }
  }
}

/**
 * Shares with the published user each key that it can't see. A person has to do that, since
 * lockstep shares only the published user's keys.
 */
function shareByHand({ world, log }: Scenario): void {
  for (const placed of world.hsms.all) {
    const names = world.published(placed.region).map(({ user }) => user.name)
    const visibleKeys = keysSeenBy(names, placed)
    for (const key of placed.hsm.keys.values()) {
      // Nobody can share a key that has lost its owner.
      if (visibleKeys.includes(key) || isOrphaned(placed, key)) continue
      log.add(`a person shares ${key.reference} with ${names} on ${placed.hsmId}`)
      placed.hsm.keys.set(key.reference, { ...key, sharedWith: names })
    }
  }
}

/**
 * Keeps one of two keys with the same label, and copies the keys for whose owner lockstep has no
 * password, as a person would.
 */
function copyByHand({ world, log }: Scenario): void {
  const { all } = world.hsms
  const keys = all.flatMap(({ hsm }) => [...hsm.keys.values()])
  for (const key of keys) {
    const twins = keys.filter((other) => isTwin(key, other))
    const hasOwner = all.every((hsm) => namesWithPassword(world, hsm).includes(key.owner ?? ''))
    if (twins.length === 0 && hasOwner) continue
    for (const { hsm, hsmId } of all) {
      for (const { reference } of twins) hsm.keys.delete(reference)
      if (hsm.keys.has(key.reference)) continue
      log.add(`a person copies ${key.reference} to ${hsmId}`)
      hsm.keys.set(key.reference, key)
    }
  }
}

/** Exception "two-ids": if a step asks for that, a person gives each user one ID in each cluster. */
export function giveUsersOneId(scenario: Scenario, next: Step | null): boolean {
  const { world, log } = scenario
  if (!next?.instruction.includes('Give the user one ID')) return false
  log.add('a person gives each user one ID')
  returnKeysToOwners(scenario, next)
  for (const { name } of world.settings.users) {
    const id = Math.max(...world.hsms.all.map(({ hsm }) => hsm.nextId()))
    for (const { hsm } of world.hsms.all) Object.assign(hsm.findByName(name) ?? {}, { id })
  }
  return true
}

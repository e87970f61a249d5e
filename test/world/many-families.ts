import { LockstepError } from '../../src/core/errors/errors.js'
import type { Skip } from '../../src/core/model/skip.js'
import { Families } from '../../src/family/context/families.js'
import {
  type FamilyContext,
  type OpenOptions,
  openFamily,
} from '../../src/family/context/family.js'
import type { ClusterSettings, FamilySettings } from '../../src/family/settings/settings.js'
import { type AllRequest, rotateAll } from '../../src/rotation/rotate-all.js'
import { EU, type Layout, US, USER } from './layout.js'
import { World } from './world.js'

const DAY_MS = 86_400_000

/** Each family has a user of its name, and some of five clusters. Only `manual` lacks `every`. */
export function manyFamilies(clustersOf: Record<string, number[]>, layout: Layout = {}) {
  const all = Object.keys(clustersOf)
  const clusters = [US, US, US, US, EU].map((region) => ({ region, hsms: 1 }))
  const world = new World({ clusters, users: [USER, ...all], secrets: 'none', ...layout })
  // The world's applications would use every family's user.
  world.calls.onArrived = () => [US, EU].map((region) => world.applications.stop(region))
  for (const region of [US, EU]) {
    for (const Name of all) world.cloud.send(region, 'CreateSecret', { Name })
  }

  function settingsOf(name: string): FamilySettings {
    const members = world.settings.members.filter((_, index) => clustersOf[name]?.includes(index))
    if (members.length === 0) throw new LockstepError('SETTINGS_INVALID', 'source is missing')
    return {
      ...world.settings,
      name,
      members: members as [ClusterSettings, ...ClusterSettings[]],
      regions: [...new Set(members.map(({ region }) => region))],
      users: [{ type: 'CU', name }],
      state: { kind: 'secretsmanager', value: name },
      everyMs: name === 'manual' ? undefined : DAY_MS,
    }
  }

  function open(
    whole: FamilyContext,
    names: readonly string[],
    skip?: Skip,
    options?: OpenOptions,
  ) {
    async function openOne(name: string, shared: OpenOptions) {
      const services = {
        aws: whole.aws,
        clock: whole.clock,
        runShell: whole.runCommand.bind(whole),
      }
      const neighbors = all.filter((other) => other !== name).map(settingsOf)
      const family = openFamily({ ...settingsOf(name), neighbors }, whole.io, {
        services,
        ...options,
        ...shared,
      })
      family.openClient = (listed) => whole.openClient(listed)
      return family
    }
    return Families.open(names, openOne, skip)
  }

  function run(request: Partial<AllRequest> & { skip?: Skip } = {}, names = all) {
    return world.run(async (whole) =>
      rotateAll(await open(whole, names, request.skip), { confirm: world.confirm, ...request }),
    )
  }
  return { world, run, open }
}

import { LockstepError } from '../../src/core/errors/errors.js'
import type { Skip } from '../../src/core/model/skip.js'
import { Families } from '../../src/family/context/families.js'
import {
  type FamilyContext,
  type OpenFamilyOptions,
  openFamily,
} from '../../src/family/context/family.js'
import type { ClusterSettings, FamilySettings } from '../../src/family/settings/settings.js'
import { type RotateAllRequest, rotateAll } from '../../src/rotation/rotate-all.js'
import { EU, type Layout, US, USER } from './layout.js'
import { World } from './world.js'

const DAY_MS = 86_400_000

/**
 * Creates a world with several families. Each has one user, which is named after it. All have the
 * setting `every`, except a family named `manual`.
 * @param clustersOf the indexes of each family's clusters: 0 to 3 are in `US`, and 4 is in `EU`
 * @returns the world, `open`, which opens some of the families, and `run`, which rotates them
 */
export function manyFamilies(clustersOf: Record<string, number[]>, layout: Layout = {}) {
  const familyNames = Object.keys(clustersOf)
  const clusters = [US, US, US, US, EU].map((region) => ({ region, hsms: 1 }))
  const world = new World({ clusters, users: [USER, ...familyNames], secrets: 'none', ...layout })
  // The world's applications would use every family's user.
  world.calls.onArrived = () => [US, EU].map((region) => world.applications.stop(region))
  for (const region of world.settings.regions) {
    for (const Name of familyNames) world.cloud.send(region, 'CreateSecret', { Name })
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
    worldFamily: FamilyContext,
    names: readonly string[],
    skip?: Skip,
    options?: OpenFamilyOptions,
  ) {
    async function openOne(name: string, shared: OpenFamilyOptions) {
      const services = {
        aws: worldFamily.aws,
        clock: worldFamily.clock,
        randomId: worldFamily.randomId,
        runShell: worldFamily.runCommand.bind(worldFamily),
      }
      const neighbors = familyNames.filter((other) => other !== name).map(settingsOf)
      const family = openFamily({ ...settingsOf(name), neighbors }, worldFamily.io, {
        services,
        ...options,
        ...shared,
      })
      for (const context of [family, family.adminContext])
        if (context) context.openClient = (listed) => worldFamily.openClient(listed)
      return family
    }
    return Families.open(names, openOne, skip)
  }

  function run(request: Partial<RotateAllRequest> & { skip?: Skip } = {}, names = familyNames) {
    return world.run(async (worldFamily) =>
      rotateAll(await open(worldFamily, names, request.skip), {
        confirm: world.confirm,
        ...request,
      }),
    )
  }
  return { world, run, open }
}

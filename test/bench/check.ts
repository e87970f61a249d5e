import { FAMILY, formatFleet, usualFleet } from './fleet.js'
import { type Bench, median } from './measure.js'
import { Site } from './site.js'
import { atLeast, atMost, print, row, seconds, times } from './table.js'

/**
 * Compares `check` of one family with a rotation, and of all families with one command for each.
 * @throws if a family isn't ready
 */
export const measureCheck = async ({ program, quick }: Bench): Promise<void> => {
  const fleet = { ...usualFleet(quick), families: quick ? 2 : 50 }
  print(`check, with ${fleet.families} families of ${formatFleet(fleet)}`)
  await using site = await Site.open(program, fleet)
  const rotation = (await site.rotate()).seconds
  row('a rotation', seconds(rotation))

  // Without a terminal, a check logs in only if this has prepared the state folder.
  await site.lockstep('doctor', FAMILY)
  const checks = []
  for (let round = 0; round < (quick ? 1 : 3); round++)
    checks.push(await site.lockstep('check', FAMILY))
  const one = median(checks, 'seconds')
  row('one family', seconds(one), `${times(one / rotation)} as long ${atMost(1, one / rotation)}`)

  // The families are alike, so the bench doesn't wait for a command for each.
  const apart = fleet.families * one
  const all = await site.lockstep('check')
  const speed = apart / all.seconds
  row('all at once', seconds(all.seconds))
  row(
    `  ${fleet.families} x one family`,
    seconds(apart),
    `${times(speed)} its speed ${atLeast(4, speed)}`,
  )
  row('  memory', `${all.megabytes} MB`, atMost(300, all.megabytes))
}

import { ok } from 'node:assert/strict'
import { UTILITIES } from '../../src/clusters/choose-utility.js'
import { FAMILY, type Fleet, usersOf } from './fleet.js'
import type { Bench } from './measure.js'
import { Site } from './site.js'
import { atMost, print, row, seconds } from './table.js'

/** Measures a plan and a listing of the most users on the most HSMs, which answer at once. */
export const measureScale = async ({ program, quick }: Bench): Promise<void> => {
  const { hsms, users } = quick
    ? { hsms: [2, 2], users: 64 }
    : { hsms: [28, 28, 28, 28], users: 1024 }
  print(`Scale: ${users} users on ${hsms.join('+')} HSMs, without latency`)
  // The admin and AWS's appliance user count too.
  const size = { families: 1, hsms, users: users - 2, hasStore: false, hsmMs: 0, awsMs: 0 }

  for (const utility of UTILITIES) {
    const fleet: Fleet = { ...size, utility }
    await using site = await Site.open(program, fleet)
    const run = async (...args: string[]) => {
      const result = await site.lockstep(...args, FAMILY)
      const last = usersOf(fleet).at(-1) ?? ''
      ok(result.stdout.includes(last), `${args.join(' ')} doesn't show ${last}`)
      return result
    }

    const plan = await run('rotate', 'plan', '--json')
    row(`${utility} rotate plan`, seconds(plan.seconds), atMost(5, plan.seconds))
    for (const command of ['users list', 'users list --json']) {
      const list = await run(...command.split(' '))
      const memory = `${list.megabytes} MB ${atMost(150, list.megabytes)}`
      row(`${utility} ${command}`, seconds(list.seconds), `${atMost(4, list.seconds)}, ${memory}`)
    }
  }
}

import { USER } from '../../helpers/site.js'
import { COMPLETED, GENERATED, type Scene, type Stage, UNCHANGED } from './scene.js'

/** Afterward the store has the new password, and eu-west-1 is behind. */
const skipEurope = (site: Stage) => site.start(['--skip=eu-west-1'])

/** What `lockstep repair` advises. */
export const REPAIR_SCENES: readonly Scene[] = [
  {
    code: 'PASSWORD_NOT_IN_STORE',
    when: 'repair',
    stage: (site) => site.repair(),
    results: [UNCHANGED],
  },
  {
    code: 'PASSWORD_NOT_ACCEPTED',
    stage: async (site) => {
      const path = await site.write('typed', 'TEST-typo-1')
      site.beforePasting(() => site.write('typed', site.env['OLD'] ?? ''))
      return site.repair([`--current-password=file:${path}`])
    },
    results: [UNCHANGED, COMPLETED],
  },
  {
    code: 'STORE_HAS_OTHER_PASSWORD',
    stage: async (site) => {
      await site.start()
      site.beforePasting(() => site.write('typed', site.env['NEW'] ?? ''))
      return site.repair([`--current-password=file:${await site.write('typed', 'TEST-typo-1')}`])
    },
    results: [COMPLETED, GENERATED],
  },
  {
    code: 'HSMS_SKIPPED',
    when: 'repair',
    stage: async (site) => {
      await skipEurope(site)
      await site.fault('unreachable --region eu-west-1')
      return site.repair()
    },
    results: [COMPLETED],
  },
  {
    code: 'USER_LOGGED_IN',
    when: 'repair',
    stage: async (site) => {
      await skipEurope(site)
      await site.fault(`logged-in --user ${USER} --region eu-west-1`)
      return site.repair()
    },
    results: [COMPLETED, '6 new old'],
  },
]

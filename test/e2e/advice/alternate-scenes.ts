import { BATCH_USER, type Site, USER } from '../../helpers/site.js'
import type { Scene } from './scene.js'

const alternate = (site: Site, standby: string, flags: readonly string[] = []) =>
  site.start([`--user=${USER}`, `--user=${standby}`, '--alternate', ...flags])

/** The user in the store's current version, and whether each HSM has that version's password. */
const inUse = async (site: Site): Promise<string> => {
  const current = await site.stored('current')
  const user = current?.user ?? USER
  return `${user} ${(await site.holds(user, current?.password?.reveal() ?? '')).join(' ')}`
}

const KEY = { label: 'signing', owner: 'app_crypto' }

export const ALTERNATE_SCENES: readonly Scene[] = [
  {
    code: 'KEYS_NOT_SHARED',
    when: 'the standby is missing everywhere',
    site: { sourceFields: { keys: [KEY] }, destinationFields: { keys: [{ ...KEY, count: 4 }] } },
    stage: (site) => alternate(site, 'CU:app_standby'),
    // Log in, share one key, share four in a loop, and resume.
    steps: 4,
    state: inUse,
    results: ['0 CU:app_standby true true', `0 ${USER} true true`],
  },
  {
    code: 'KEYS_NOT_SHARED',
    when: 'the standby owns a key',
    site: { sourceFields: { keys: [{ ...KEY, owner: 'app_batch' }] } },
    stage: (site) => alternate(site, BATCH_USER),
    steps: 3,
    state: inUse,
    results: [`0 ${BATCH_USER} true true`, `0 ${USER} true true`],
  },
  {
    code: 'USER_IN_USE_REFUSED',
    stage: async (site) => {
      await alternate(site, BATCH_USER, ['--pause-before=canary'])
      const password = `file:${await site.write('password', 'TEST-other-1')}`
      // Not `site.fault`, because this must last.
      await site.fleet.fault(
        'set-password',
        '--region',
        'eu-west-1',
        '--user',
        USER,
        '--password',
        password,
      )
      return site.resume()
    },
    steps: 2,
    state: inUse,
    results: [`0 ${USER} true true`],
  },
  {
    code: 'OTHER_USER_IN_USE',
    stage: async (site) => {
      await alternate(site, BATCH_USER)
      return site.startWithoutOld(['--new-password=generate'])
    },
    results: [],
  },
]

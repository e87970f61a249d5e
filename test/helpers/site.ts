import { join } from 'node:path'
import {
  type FamilyOptions,
  fleetOf,
  OLD_BATCH_PASSWORD,
  OLD_PASSWORD,
  testFamily,
} from './families.js'
import { type Ended, type LockstepOptions, projectPath } from './lockstep.js'
import { type RestorableFleet, simulate } from './simulator.js'
import { NEW_PASSWORD, type Workplace, workplace } from './workplace.js'

export const USER = 'CU:app_crypto'
export const BATCH_USER = 'CU:app_batch'

/** The source is in us-east-1, the destination in eu-west-1, and a third cluster in ap-south-1. */
export const [US, EU] = ['cluster-paymentsxxxsrc', 'cluster-paymentsxxxdst']
const hsmId = (place: string, index: number) => `hsm-${place}xxxxxxxx${'abc'[index]}`
export const [US_1, US_2, EU_1, EU_2] = [
  hsmId('us', 0),
  hsmId('us', 1),
  hsmId('eu', 0),
  hsmId('eu', 1),
]

/** With these variables, a process of its own skips the wait for late commands, as a worker does. */
export const SKIP_WAITS = { NODE_OPTIONS: `--import=${projectPath('test/support/skip-waits.mjs')}` }

export interface SiteOptions extends FamilyOptions {
  readonly utility?: 'cloudhsm-cli' | 'cmu'
  /** Top-level keys of the fleet file, for example `behaviour`. */
  readonly fleet?: object
}

/** A workplace with its own simulator. */
export interface Site extends Workplace, AsyncDisposable {
  readonly fleet: RestorableFleet
  /** Options that run a command on a machine that shares only the store. */
  readonly machineB: LockstepOptions
  /** Takes the arguments of `lockstep-sim fault`. @returns a function that ends the fault */
  fault(words: string): Promise<() => Promise<unknown>>
  /** Which password each HSM really has: `old`, `new`, `other` or `missing`. */
  passwordsByHsm(user?: string): Promise<ReadonlyMap<string, string>>
  /** The same as one line, source first: `new new old`. */
  passwords(user?: string): Promise<string>
  /** The highest count of failed logins of any user on any HSM. */
  failedLogins(): Promise<number>
  /** Options that make a command fail at a line of its journal. See `test/support/crash-at.mjs`. */
  crashAt(point: string): LockstepOptions
}

export const openSite = async ({
  utility,
  fleet: settings,
  ...options
}: SiteOptions = {}): Promise<Site> => {
  const named = (place: string, hsms: FamilyOptions['source'] = 1) =>
    (typeof hsms === 'number' ? Array<object>(hsms).fill({}) : hsms).map((hsm, index) => {
      return { hsmId: hsmId(place, index), ...hsm }
    })
  const family = testFamily('payments', {
    ...(utility === 'cmu' && { hsmType: 'hsm1.medium' }),
    ...options,
    source: named('us', options.source),
    destination: named('eu', options.destination),
  })
  const keyOwners = options.users
    ?.filter((user) => 'mfaKey' in user || 'quorumKey' in user)
    .map(({ name }) => name)
  const fleet = await simulate(fleetOf([family], settings), keyOwners)
  const place = await workplace({ ...fleet, env: { ...fleet.env, SKIP_LONG_WAITS: '1' } }, family)

  const passwordsByHsm = async (user = USER) => {
    const hasOld = await place.holds(user, user === BATCH_USER ? OLD_BATCH_PASSWORD : OLD_PASSWORD)
    const hasNew = await place.holds(user, NEW_PASSWORD)
    const wordAt = (index: number) => {
      if (hasOld[index] === null) return 'missing'
      return hasOld[index] ? 'old' : hasNew[index] ? 'new' : 'other'
    }
    return new Map((await place.hsmStates()).map((hsm, index) => [hsm.hsmId, wordAt(index)]))
  }
  const preload = ['crash-at', 'skip-waits'].map(
    (name) => `--import=${projectPath(`test/support/${name}.mjs`)}`,
  )
  return {
    ...place,
    fleet,
    machineB: { env: { LOCKSTEP_STATE_DIR: join(place.folder, 'machine-b') } },
    fault: async (words) => {
      await fleet.fault(...words.split(' '))
      const [kind = ''] = words.split(' ')
      const where = words.match(/--(hsm|cluster|region|user|host) \S+/g) ?? []
      return () => fleet.fault(kind, '--off', ...where.flatMap((flag) => flag.split(' ')))
    },
    passwordsByHsm,
    passwords: async (user) => [...(await passwordsByHsm(user)).values()].join(' '),
    failedLogins: async () =>
      Math.max(
        ...(await place.hsmStates()).flatMap(({ users }) => users.map(({ failures }) => failures)),
      ),
    // A killed program can't remove its temporary files.
    crashAt: (point) => ({
      env: { CRASH_AT: point, NODE_OPTIONS: preload.join(' '), TMPDIR: place.folder },
    }),
    [Symbol.asyncDispose]: async () => {
      await fleet.stop()
      await place.remove()
    },
  }
}

/** The exit code, and the outcome and error code if there are any: `4 paused HSM_UNREACHABLE`. */
export const endOf = ({ exitCode, json }: Ended): string =>
  [exitCode, json.outcome, json.error?.code].filter((word) => word !== undefined).join(' ')

/** The statements about HSMs in a command's JSON that are false. */
export const falseClaims = async (site: Site, { json }: Ended): Promise<string[]> => {
  const claims: string[] = []
  for (const { user, hsmIds, state } of json.hsmUsers ?? []) {
    const passwords = await site.passwordsByHsm(user)
    for (const hsm of state === 'unknown' ? [] : hsmIds) {
      const password = passwords.get(hsm)
      if (password === (state === 'unchanged' ? 'old' : state)) continue
      claims.push(`${user} on ${hsm} is called ${state}, but is ${password}`)
    }
  }
  return claims
}

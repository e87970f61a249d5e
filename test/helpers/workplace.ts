import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { UserKey } from '../../src/common/hsm-user.js'
import { Secret } from '../../src/common/secret.js'
import { machineLocks } from '../../src/locks/machine-locks.js'
import type { FleetState } from '../../src/simulator/server/control-server.js'
import { ageCipher } from '../../src/store/age.js'
import { fileStore } from '../../src/store/file-store.js'
import type { Label, Store, Version } from '../../src/store/store.js'
import { ADMIN_PASSWORD, OLD_BATCH_PASSWORD, OLD_PASSWORD, type TestFamily } from './families.js'
import { findRejectedLines } from './journals.js'
import { type Ended, type LockstepOptions, lockstepInWorker } from './lockstep.js'
import type { RunningFleet } from './simulator.js'
import { STORE_IDENTITY, STORE_RECIPIENT } from './stores.js'

export const NEW_PASSWORD = 'TEST-new-1'

/**
 * One operator's folder for one family, with a state folder, a temporary folder, a store and an
 * environment.
 */
export interface Workplace {
  readonly folder: string
  readonly stateDir: string
  /** `remove` throws if lockstep left anything in it. */
  readonly tempDir: string
  readonly storePath: string
  /** Flags that name and open the store. */
  readonly storeFlags: readonly string[]
  /** The flags for the admin and the store, which `resume` and `rollback` need. */
  readonly resumeFlags: readonly string[]
  /** Flags that name the clusters. */
  readonly clusterFlags: readonly string[]
  readonly env: Readonly<Record<string, string>>
  /** Writes a file into the folder, in which lockstep also runs. @returns its path */
  write(name: string, text: string): Promise<string>
  run(args: readonly string[], options?: LockstepOptions): Promise<Ended>
  /**
   * Runs `rotate start --yes --json` for `CU:app_crypto`, from `OLD_PASSWORD` to `NEW_PASSWORD`.
   */
  start(args?: readonly string[], options?: LockstepOptions): Promise<Ended>
  /** The same without `--current-password`: the old password is in the store, or unknown. */
  startWithoutOld(args?: readonly string[], options?: LockstepOptions): Promise<Ended>
  /** Runs `repair --yes --json` for `CU:app_crypto`. */
  repair(args?: readonly string[], options?: LockstepOptions): Promise<Ended>
  /** `rotate resume --json` with admin, store, clusters, and the users of the last start. */
  resume(args?: readonly string[], options?: LockstepOptions): Promise<Ended>
  rollback(args?: readonly string[], options?: LockstepOptions): Promise<Ended>
  /** `rotate status --json`. */
  status(args?: readonly string[]): Promise<Ended>
  /** The simulator's state of this family's HSMs, source first. */
  hsmStates(options?: { readonly counters?: boolean }): Promise<FleetState['hsms']>
  hsmIds(): Promise<{ readonly source: readonly string[]; readonly destination: readonly string[] }>
  /** Whether each HSM of this family has the password, source first. */
  holds(user: string, password: string): Promise<readonly (boolean | null)[]>
  store(): Promise<Store>
  /** @param user default: `CU:app_crypto` */
  stored(label: Label, user?: string): Promise<Version | null>
  /** What lockstep has created: journals, the store file and locks. */
  kept(): Promise<{
    readonly rotations: string[]
    readonly store: boolean
    readonly locks: string[]
  }>
  /** Also throws if a line that lockstep wrote into a journal doesn't pass its schema. */
  remove(): Promise<void>
}

export const workplace = async (fleet: RunningFleet, family: TestFamily): Promise<Workplace> => {
  const folder = await mkdtemp(join(tmpdir(), 'lockstep-e2e-'))
  const [stateDir, tempDir] = [join(folder, 'state'), join(folder, 'temp')]
  await mkdir(tempDir)
  const storePath = join(folder, 'credentials.age')
  const { destination, third } = family
  const destinations = [destination, third].filter((ref) => ref !== undefined)
  const clusterIds = [family.source, ...destinations].map((ref) => ref.split('/')[1] ?? '')
  const env = {
    ...fleet.env,
    HOME: folder,
    TMPDIR: tempDir,
    LOCKSTEP_STATE_DIR: stateDir,
    ADMIN: ADMIN_PASSWORD,
    NEW: NEW_PASSWORD,
    OLD: OLD_PASSWORD,
    OLD_BATCH: OLD_BATCH_PASSWORD,
    STORE_KEY: STORE_IDENTITY,
  }
  const storeFlags = [
    `--store=file:${storePath}`,
    `--store-recipient=${STORE_RECIPIENT}`,
    '--store-identity=env:STORE_KEY',
  ]
  const resumeFlags = ['--admin=admin', '--admin-password=env:ADMIN', ...storeFlags]
  const clusterFlags = [
    `--source=${family.source}`,
    ...destinations.map((ref) => `--destination=${ref}`),
    ...[family.source, ...destinations].map((ref) => `--region=${ref.split('/')[0]}`),
  ]
  const run = (args: readonly string[], options: LockstepOptions = {}) =>
    lockstepInWorker(args, { cwd: folder, ...options, env: { ...env, ...options.env } })
  const hasFlag = (args: readonly string[], flag: string) =>
    args.some((arg) => arg === flag || arg.startsWith(`${flag}=`))
  /** Defaults apply only to flags that the test doesn't set. */
  const adminAndStore = (args: readonly string[]) => withoutGiven(resumeFlags, args)
  const withoutGiven = (flags: readonly string[], args: readonly string[]) =>
    flags.filter((flag) => !hasFlag(args, flag.split('=')[0] ?? ''))
  // As in the client config: source first, then by HSM ID.
  const ofFamily = <T extends { readonly clusterId: string; readonly hsmId: string }>(
    hsms: readonly T[],
  ): T[] =>
    clusterIds.flatMap((id) =>
      hsms
        .filter(({ clusterId }) => clusterId === id)
        .sort((a, b) => a.hsmId.localeCompare(b.hsmId)),
    )
  const hsmStates = async (options = {}) => ofFamily((await fleet.state(options)).hsms)
  const store = async () =>
    fileStore(
      storePath,
      await ageCipher({ recipients: [STORE_RECIPIENT], identity: new Secret(STORE_IDENTITY) }),
    )
  const USER_FLAG = '--user=CU:app_crypto'
  /** The users of the last start. Without a family, they have to be named again. */
  let userFlags: readonly string[] = [USER_FLAG]
  const startWithoutOld: Workplace['start'] = (args = [], options) => {
    const named = args.filter(
      (arg, index) => /^--(user|alternate)\b(?!-)/.test(arg) || args[index - 1] === '--user',
    )
    userFlags = named.length > 0 ? named : [USER_FLAG]
    return run(
      [
        'rotate',
        'start',
        ...(hasFlag(args, '--plan') ? [] : withoutGiven([...clusterFlags, USER_FLAG], args)),
        ...(hasFlag(args, '--new-password') ? [] : ['--new-password=env:NEW']),
        ...adminAndStore(args),
        '--yes',
        '--json',
        ...args,
      ],
      options,
    )
  }
  const takeOver =
    (command: string): Workplace['resume'] =>
    (args = [], options) => {
      const clusters = withoutGiven(clusterFlags, args)
      const scope = [...clusters, ...(hasFlag(args, '--user') ? [] : userFlags)]
      return run(['rotate', command, ...scope, ...adminAndStore(args), '--json', ...args], options)
    }
  return {
    folder,
    stateDir,
    tempDir,
    storePath,
    storeFlags,
    resumeFlags,
    clusterFlags,
    env,
    write: async (name, text) => {
      await writeFile(join(folder, name), text)
      return join(folder, name)
    },
    run,
    start: (args = [], options) =>
      startWithoutOld([...withoutGiven(['--current-password=env:OLD'], args), ...args], options),
    startWithoutOld,
    repair: (args = [], options) => {
      const defaults = withoutGiven([...clusterFlags, USER_FLAG, ...resumeFlags], args)
      return run(['repair', ...defaults, '--yes', '--json', ...args], options)
    },
    resume: takeOver('resume'),
    rollback: takeOver('rollback'),
    status: (args = []) => run(['rotate', 'status', '--json', ...args]),
    hsmStates,
    hsmIds: async () => {
      const hsms = await hsmStates()
      const of = (index: number) =>
        hsms.filter((hsm) => hsm.clusterId === clusterIds[index]).map(({ hsmId }) => hsmId)
      return { source: of(0), destination: of(1) }
    },
    holds: async (user, password) =>
      ofFamily((await fleet.check(user, password)).hsms).map(({ match }) => match),
    store,
    stored: async (label, user = 'CU:app_crypto') =>
      (await (await store()).read(user as UserKey))[label],
    kept: async () => ({
      rotations: await filesIn(join(stateDir, 'rotations')),
      store: (await filesIn(folder)).includes('credentials.age'),
      locks: (await machineLocks(join(stateDir, 'locks')).find()).map(({ clusterId }) => clusterId),
    }),
    remove: async () => {
      const left = await readdir(tempDir)
      const rejected = await findRejectedLines(stateDir)
      await rm(folder, { recursive: true, force: true })
      if (rejected.length > 0)
        throw new Error(`the program can't read back what it wrote: ${rejected}`)
      if (left.length > 0)
        throw new Error(`the program left ${left.join(', ')} in its temporary folder`)
    },
  }
}

const filesIn = (folder: string): Promise<string[]> => readdir(folder).catch(() => [])

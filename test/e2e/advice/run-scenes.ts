import { copyFile, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { UserKey } from '../../../src/common/hsm-user.js'
import type { ClusterId } from '../../../src/common/ids.js'
import { Secret } from '../../../src/common/secret.js'
import { holdBeforeChange } from '../../helpers/hold.js'
import { endedWith } from '../../helpers/lockstep.js'
import { BATCH_USER, EU, US, USER } from '../../helpers/site.js'
import { lockstepOnTerminal } from '../../helpers/terminal.js'
import {
  COMPLETED,
  GENERATED,
  ROLLED_BACK,
  type Scene,
  SOURCE_ONLY,
  type Stage,
  UNCHANGED,
} from './scene.js'

const PAUSE = ['--pause-before=canary']
const CONTINUE_OR_ROLL_BACK = [COMPLETED, ROLLED_BACK]

const startWithoutYes = ({ clusterFlags, resumeFlags }: Stage) => [
  ...['rotate', 'start', ...clusterFlags, `--user=${USER}`, ...resumeFlags],
  ...['--current-password=env:OLD', '--new-password=env:NEW', '--json'],
]

const onlySource = [`--source=us-east-1/${US}`, '--region=us-east-1', '--region=eu-west-1']

/** The run as a whole can't begin or continue, or has ended with issues. */
export const RUN_SCENES: readonly Scene[] = [
  {
    code: 'CLONE_NOT_LISTED',
    stage: (site) => site.run([...startWithoutYes({ ...site, clusterFlags: onlySource }), '--yes']),
    results: [COMPLETED, SOURCE_ONLY],
  },
  {
    code: 'BAD_SKIP',
    stage: (site) => site.start(['--skip=hsm-unknownxxxx']),
    results: [COMPLETED],
  },
  {
    code: 'EVERYTHING_SKIPPED',
    stage: (site) => site.start([`--skip=${US}`, `--skip=${EU}`]),
    results: [COMPLETED],
  },
  {
    code: 'CONFIRMATION_REQUIRED',
    stage: (site) => site.run(startWithoutYes(site)),
    results: [COMPLETED],
  },
  {
    code: 'DECLINED',
    stage: async (site) => {
      const place = { env: site.env, cwd: site.folder }
      const { exitCode, screen } = await lockstepOnTerminal(startWithoutYes(site), place, [
        [/\(y\/N\)/, 'n'],
      ])
      const stdout = screen.slice(
        screen.search(/\{\s+"schemaVersion"/),
        screen.lastIndexOf('}') + 1,
      )
      return endedWith({ exitCode, stdout, stderr: '' })
    },
    results: [COMPLETED],
  },
  {
    code: 'INTERRUPTED',
    stage: (site) => {
      const interruptOnce =
        '--before-change=[ -e once ] || { touch once; kill -TERM $PPID; sleep 1; }'
      return site.start([interruptOnce], { ownProcess: true })
    },
    results: CONTINUE_OR_ROLL_BACK,
  },
  { code: 'NO_ROTATION', stage: (site) => site.status(), results: [UNCHANGED] },
  {
    code: 'OLD_PASSWORD_UNKNOWN',
    stage: (site) => site.startWithoutOld(),
    results: [COMPLETED, COMPLETED],
  },
  {
    code: 'NEW_PASSWORD_MISSING',
    stage: async (site) => {
      const users = [`--user=${BATCH_USER}`, `--user=${USER}`, '--no-rollback']
      await site.startWithoutOld(users, site.crashAt('after record'))
      return site.resume()
    },
    results: [GENERATED, COMPLETED, ROLLED_BACK],
  },
  {
    code: 'PASSWORD_NOT_IN_STORE',
    stage: (site) => site.start(['--new-password=store:v-1']),
    results: [GENERATED, COMPLETED],
  },
  {
    code: 'CANNOT_REPLACE_PASSWORD',
    stage: async (site) => {
      await site.start([], site.crashAt('before finished'))
      return site.resume(['--new-password=generate'])
    },
    results: [COMPLETED],
  },
  {
    code: 'STORE_OF_OTHER_CLUSTERS',
    stage: async (site) => {
      const current = {
        versionId: 'v1',
        password: new Secret('TEST-other'),
        rotationId: null,
        createdAt: '2026-01-01T00:00:00.000Z',
      }
      const store = await site.store()
      await store.put(
        USER as UserKey,
        'current',
        { ...current, clusters: ['cluster-otherxxxxxx' as ClusterId] },
        null,
      )
      site.beforePasting(() => rm(site.storePath))
      return site.start()
    },
    results: [COMPLETED],
  },
  {
    code: 'ROTATION_IN_PROGRESS',
    stage: async (site) => {
      await site.start(PAUSE)
      return site.start()
    },
    results: [COMPLETED, '4 new old'],
  },
  {
    code: 'OWNER_MAY_BE_RUNNING',
    stage: async (site) => {
      await site.start([], site.crashAt('after answer'))
      Object.assign(site.env, site.machineB.env)
      return site.resume()
    },
    results: [COMPLETED, ROLLED_BACK],
  },
  {
    code: 'KILLED',
    stage: async (site) => {
      await site.start([], site.crashAt('after answer'))
      return site.status()
    },
    results: CONTINUE_OR_ROLL_BACK,
  },
  {
    code: 'TAKEN_OVER',
    stage: async (site) => {
      const hold = holdBeforeChange(site)
      const first = site.start([hold.flag])
      await hold.reached()
      // Locks are for one endpoint, so another name for it acts as another host.
      const endpoint = site.fleet.ready.endpoint.replace(/\/\/([\d.]+)/, '//[::ffff:$1]')
      const env = { ...site.machineB.env, AWS_ENDPOINT_URL: endpoint }
      await site.resume(['--yes'], { env })
      await hold.release()
      return first
    },
    results: [COMPLETED],
  },
  { code: 'PAUSE_REQUESTED', stage: (site) => site.start(PAUSE), results: CONTINUE_OR_ROLL_BACK },
  ...(['before', 'after'] as const).map(
    (when): Scene => ({
      code: 'HOOK_FAILED',
      when,
      stage: (site) => {
        site.beforePasting(() => site.write("it's fixed", ''))
        return site.start([`--${when}-change=test -e "it's fixed"`])
      },
      results: when === 'before' ? CONTINUE_OR_ROLL_BACK : [COMPLETED],
    }),
  ),
  {
    code: 'CANNOT_ROLL_BACK',
    stage: async (site) => {
      await site.startWithoutOld([...PAUSE, '--no-rollback'])
      return site.rollback()
    },
    results: [COMPLETED],
  },
  {
    code: 'ROLLBACK_TOO_LATE',
    stage: async (site) => {
      await site.start()
      return site.rollback()
    },
    results: [ROLLED_BACK],
  },
  {
    code: 'HSMS_SKIPPED',
    stage: async (site) => {
      await site.start(PAUSE)
      return site.resume(['--skip=eu-west-1', '--reason=outage'])
    },
    results: [COMPLETED],
  },
  {
    code: 'RECORD_MISSING',
    stage: async (site) => {
      await site.start(['--pause-before=source'])
      await site.rollback()
      const backup = join(site.folder, 'backup.age')
      await copyFile(site.storePath, backup)
      await site.start(PAUSE)
      await copyFile(backup, site.storePath)
      return site.resume()
    },
    results: [ROLLED_BACK, '6 new old'],
  },
  {
    code: 'JOURNAL_MODIFIED',
    stage: async (site) => {
      await site.fault(`logged-in --user ${USER}`)
      const { json } = await site.start()
      const path = join(site.stateDir, 'rotations', `${json.rotationId}.jsonl`)
      const lines = (await readFile(path, 'utf8')).split(/(?<=\n)/)
      await writeFile(path, lines.slice(0, -4).join(''))
      return site.status(site.storeFlags)
    },
    results: CONTINUE_OR_ROLL_BACK,
  },
  {
    code: 'EXTERNAL',
    shown: 'JOURNAL_UNWRITABLE',
    stage: (site) => site.start([], site.crashAt('full answer')),
    results: CONTINUE_OR_ROLL_BACK,
  },
]

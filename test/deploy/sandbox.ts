import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import type { Readable } from 'node:stream'
import { json, text } from 'node:stream/consumers'
import { type Ended, endedWith, projectPath } from '../helpers/lockstep.js'
import type { Accounts } from './accounts.js'

/** What an engine makes of a file of deploy/. */
export interface Job {
  readonly command: readonly string[]
  /** The whole environment, except for the simulator's endpoints. */
  readonly env: Readonly<Record<string, string>>
  readonly uid: string
  readonly workingFolder: string
  /** Empty folders. Nothing else can be written. */
  readonly writable: readonly string[]
  /** This host's files by their path in the sandbox. */
  readonly files: Readonly<Record<string, string>>
  /** This host's folders by their path in the sandbox. The job can write them too. */
  readonly shared?: Readonly<Record<string, string>>
  /** The path of the command `lockstep`. */
  readonly program: string
}

/**
 * Runs the job's command as process 1, on a read-only root without `/etc/passwd`, `/tmp` or a home
 * folder.
 * @param onStderr gets all of stderr so far, and the host's ID of process 1
 */
export const runJob = async (
  job: Job,
  { fleet, endpoints }: Accounts,
  onStderr?: (text: string, pid: number) => void,
): Promise<Ended> => {
  const files = {
    '/usr/local/bin/node': process.execPath,
    '/opt/cloudhsm/bin/cloudhsm-cli': fleet.ready.cloudhsmCli,
    '/opt/cloudhsm/etc/cloudhsm-cli.cfg': `${fleet.dir}/cloudhsm-cli.cfg`,
    '/etc/lockstep/lockstep.yaml': projectPath('deploy/lockstep.yaml'),
    ...job.files,
  }
  const system = ['bin', 'lib', 'lib64']
    .flatMap((name) => [`/usr/${name}`, `/${name}`])
    .filter(existsSync)
  const args = [
    [
      '--unshare-all',
      '--share-net',
      '--as-pid-1',
      '--die-with-parent',
      '--info-fd',
      '3',
      '--cap-drop',
      'ALL',
    ],
    ['--unshare-user', '--uid', job.uid, '--gid', job.uid, '--proc', '/proc', '--dev', '/dev'],
    ...[...system, projectPath(), fleet.dir].map((path) => ['--ro-bind', path, path]),
    ...(system.some((path) => process.execPath.startsWith(`${path}/`)) ? [] : nodeMounts()),
    ...Object.entries(files).map(([inside, outside]) => ['--ro-bind', outside, inside]),
    ['--symlink', projectPath('bin/run.js'), job.program],
    ...job.writable.map((path) => ['--tmpfs', path]),
    ...Object.entries(job.shared ?? {}).map(([inside, outside]) => ['--bind', outside, inside]),
    ['--remount-ro', '/', '--chdir', job.workingFolder, '--clearenv'],
    ...Object.entries({ ...job.env, ...endpoints }).map((variable) => ['--setenv', ...variable]),
  ]
  const child = spawn('bwrap', [...args.flat(), '--', ...job.command], {
    stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
  })
  const [, output, errors, info] = child.stdio as Readable[] as [
    unknown,
    Readable,
    Readable,
    Readable,
  ]
  const started = json(info).catch(() => ({})) as Promise<{ 'child-pid': number }>
  let stderr = ''
  errors.setEncoding('utf8').on('data', async (chunk: string) => {
    stderr += chunk
    onStderr?.(stderr, (await started)['child-pid'])
  })
  const [stdout, [exitCode]] = await Promise.all([text(output), once(child, 'close')])
  return endedWith({ exitCode, stdout, stderr })
}

/**
 * For a Node outside the system's folders. The simulated utility starts it by its own path, and
 * some builds, such as conda's, load libraries from the `lib` beside their folder.
 */
const nodeMounts = (): string[][] => {
  const libraries = resolve(process.execPath, '../../lib')
  return [
    ['--ro-bind', process.execPath, process.execPath],
    ['--ro-bind-try', libraries, libraries],
    ['--ro-bind-try', libraries, '/usr/local/lib'],
  ]
}

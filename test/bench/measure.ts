import { execFile, spawnSync } from 'node:child_process'
import { delimiter, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'

/** What each part of the bench is given. */
export interface Bench {
  /** The path of the `bin/run.js` that is measured. */
  readonly program: string
  /** Small sizes and one round, only to show that the bench still works. */
  readonly quick: boolean
  /** It's null if no AWS CLI is installed. */
  readonly aws: AwsCli | null
}

/** An installed AWS CLI. */
export interface AwsCli {
  readonly path: string
  /** For example `2.9.19`. */
  readonly version: string
}

/** Variables of an environment. */
export type Env = Readonly<Record<string, string>>

/** Returns the absolute path of a file of this checkout. */
export const projectPath = (path: string): string =>
  fileURLToPath(new URL(`../../../${path}`, import.meta.url))

/** Returns the first AWS CLI 2 on the PATH, or else the first of version 1. */
export const findAwsCli = (): AwsCli | null => {
  let older: AwsCli | null = null
  for (const folder of (process.env['PATH'] ?? '').split(delimiter)) {
    const path = join(folder, 'aws')
    const { stdout } = spawnSync(path, ['--version'], { encoding: 'utf8' })
    const version = /^aws-cli\/(\S+)/.exec(stdout ?? '')?.[1]
    if (version === undefined) continue
    if (!version.startsWith('1.')) return { path, version }
    older ??= { path, version }
  }
  return older
}

/**
 * Starts a program. The promise has the process as `child`, and rejects unless that succeeds.
 * @param env only `PATH` is added: an inherited `NODE_EXTRA_CA_CERTS` would triple the start of
 *   Node
 */
export const start = (file: string, args: readonly string[], env: Env) =>
  promisify(execFile)(file, args, {
    env: { PATH: process.env['PATH'], ...env },
    maxBuffer: Number.POSITIVE_INFINITY,
  })

/** Runs a program to its end, and throws unless it succeeds. */
export const timed = async (file: string, args: readonly string[], env: Env) => {
  const startedAt = performance.now()
  const output = await start(file, args, env)
  return { ...output, seconds: (performance.now() - startedAt) / 1000 }
}

/** Returns the median of one figure of several runs. */
export const median = <Key extends string>(
  runs: readonly Readonly<Record<Key, number>>[],
  key: Key,
): number => {
  const sorted = runs.map((run) => run[key]).sort((a, b) => a - b)
  return sorted[Math.floor(sorted.length / 2)] ?? Number.NaN
}

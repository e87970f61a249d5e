import { execFileSync } from 'node:child_process'
import type { Problem } from '../../../src/common/problems/problem.js'
import { OLD_PASSWORD } from '../../helpers/families.js'
import { type Ended, projectPath } from '../../helpers/lockstep.js'
import { type Site, type SiteOptions, USER } from '../../helpers/site.js'
import { onTerminal } from '../../helpers/terminal.js'
import { NEW_PASSWORD } from '../../helpers/workplace.js'

/** A site that tracks its active faults. */
export interface Stage extends Site {
  /**
   * What the operator does before pasting a command. Faults that `fault` began end by themselves.
   */
  beforePasting(repair: () => Promise<unknown>): void
  /** What is to be done after the last scene. */
  afterward(cleanUp: () => void): void
}

/** A setup that makes lockstep print one code. */
export interface Scene {
  readonly code: Problem['code']
  /** Distinguishes scenes with the same code. */
  readonly when?: string
  /** The code on the screen, if it differs. */
  readonly shown?: string
  readonly site?: SiteOptions
  stage(site: Stage): Promise<Ended>
  /**
   * How many of the first commands are pasted one after another into one shell. They count as one.
   */
  readonly steps?: number
  /** Replaces the passwords in `results`. */
  state?(site: Site): Promise<string>
  /**
   * For each printed command, in order: its exit code, and the password that each HSM has
   * afterward.
   */
  readonly results: readonly string[]
}

export const COMPLETED = '0 new new'
export const GENERATED = '0 other other'
export const UNCHANGED = '0 old old'
export const ROLLED_BACK = UNCHANGED
export const SOURCE_ONLY = '6 new old'

/** A start during a fault. */
export const startWith =
  (fault: string, flags: readonly string[] = []) =>
  async (site: Stage) => {
    await site.fault(fault)
    return site.start(flags)
  }

/** A resume during a fault, after the source was changed. */
export const resumeWith =
  (fault: string, flags: readonly string[] = []) =>
  async (site: Stage) => {
    await site.start(['--pause-before=canary'])
    await site.fault(fault)
    return site.resume(flags)
  }

/** A start of a family that lacks something, which the operator then puts into `lockstep.yaml`. */
export const startFamily =
  (wrong: object, right: (simulatorDir: string) => object = () => ({})) =>
  async (site: Stage) => {
    const [source, destination] = site.clusterFlags.map((flag) => flag.split('=')[1])
    const write = (settings: object) => {
      const payments = {
        source,
        destination,
        user: USER,
        admin: 'admin',
        'admin-password': 'env:ADMIN',
        ...settings,
      }
      return site.write('lockstep.yaml', JSON.stringify({ version: 1, families: { payments } }))
    }
    await write(wrong)
    site.beforePasting(() => write(right(site.fleet.dir)))
    const passwords = ['--current-password=env:OLD', '--new-password=env:NEW']
    return site.run([
      'rotate',
      'start',
      'payments',
      ...site.storeFlags,
      ...passwords,
      '--yes',
      '--json',
    ])
  }

/** Returns the arguments that a shell gives lockstep for a printed command. */
export const splitCommand = (command: string): string[] => {
  const script = `lockstep() { printf '%s\\0' "$@"; }; ${command}`
  return execFileSync('sh', ['-c', script], { encoding: 'utf8' }).split('\0').slice(0, -1)
}

/** Runs a printed command as a shell splits it, on a terminal if it will ask. */
export const paste = async (site: Site, command: string) => {
  const args = splitCommand(command)
  const answers: [RegExp, string][] = []
  if (/--(current-)?password prompt/.test(command))
    answers.push([/^(?!.*new).*password of/i, OLD_PASSWORD])
  if (/--new-password (\S+=)?prompt/.test(command))
    answers.push([/password of/i, NEW_PASSWORD], [/Once more/, NEW_PASSWORD])
  const asks = args[0] === 'repair' || args[1] === 'start' || args[1] === 'sync'
  if (asks && !args.includes('--yes')) answers.push([/\(y\/N\)/, 'y'])
  const { exitCode, stdout, stderr } = await site.run(args, answers.length > 0 ? { answers } : {})
  return { exitCode, screen: stderr + stdout }
}

/**
 * Runs lines in a real shell, which stops at the first that fails. CloudHSM CLI isn't on its PATH,
 * as on AWS.
 */
export const pasteSteps = (site: Site, lines: string) => {
  const script = `lockstep() { "$NODE" "$PROGRAM" "$@"; }\n${lines}`
  const env = { ...site.env, NODE: process.execPath, PROGRAM: projectPath('bin/run.js') }
  return onTerminal('sh', ['-ec', script], { env, cwd: site.folder }, [[/\(y\/N\)/, 'y']])
}

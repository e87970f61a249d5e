// Answers `--version` and `--help` without oclif, which takes several times as long to load as Node
// does.
import { fstatSync, readFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'

/** Reads a file of the package. */
export type ReadFile = (path: string) => string

const OVERVIEW = `Change the password of AWS CloudHSM users on every HSM of cloned clusters.

START HERE
  lockstep clusters list            Find your clusters and their clones
  lockstep families init            Write lockstep.yaml from them
  lockstep doctor FAMILY            Check this host, AWS access and every HSM
  lockstep rotate start FAMILY      Change the password

WHEN A ROTATION STOPS
  lockstep rotate status            See which HSM has which password
  lockstep rotate resume FAMILY     Continue
  lockstep rotate rollback FAMILY   Restore the old password

CONFIG FILES FOR AWS'S TOOLS
  lockstep config generate FAMILY   Merged client config of cloned clusters

ALL COMMANDS (add --help)
  rotate, users, clusters, families, config,
  store, approve, report, doctor, completion`

const OVERVIEW_WIDTH = 77

/**
 * Accepts `help` and `version` as words: `help rotate start` and `rotate help start` are `rotate
 * start --help`.
 */
export const normalizeArgv = (argv: string[]): string[] => {
  const [first = 'help', second, ...others] = argv
  if (first === 'version' || first === '-v') return ['--version']
  if (['help', '--help', '-h'].includes(first))
    return [...argv.slice(1).filter((word) => word !== '--json'), '--help']
  return second === 'help' ? [first, ...others, '--help'] : argv
}

/**
 * The version or the overview; null for any other command line.
 * @param argv as `normalizeArgv` returns it
 */
export const quickAnswer = ([first]: readonly string[], read: ReadFile): string | null => {
  if (first === '--help') return OVERVIEW
  if (first !== '--version') return null
  const { name, version } = JSON.parse(read('package.json')) as { name: string; version: string }
  return `${name}/${version} ${process.platform}-${process.arch} node-${process.version}`
}

/** Opening `process.stdout` takes milliseconds, so it's opened only if it may be a terminal. */
const isNarrow = (): boolean =>
  fstatSync(1).isCharacterDevice() && process.stdout.columns < OVERVIEW_WIDTH

/**
 * Prints a quick answer. It runs from `dist/app/cli`.
 * @param completion answers instead, for the scripts in `completions/`
 * @returns false if the whole program has to answer, to wrap the text, or to report a failed write
 */
export const answerQuickly = (
  argv: string[],
  completion?: (argv: string[], read: ReadFile) => string,
): boolean => {
  const read = (path: string) => readFileSync(join(__dirname, '../../..', path), 'utf8')
  const answer = completion?.(argv.slice(1), read) ?? quickAnswer(normalizeArgv(argv), read)
  try {
    if (answer === null || (answer === OVERVIEW && isNarrow())) return false
    for (let rest = Buffer.from(`${answer}\n`); rest.length > 0; )
      rest = rest.subarray(writeSync(1, rest))
    return true
  } catch {
    return false
  }
}

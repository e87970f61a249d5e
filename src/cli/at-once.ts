import { readFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { answerCompletion } from './completion/answer.js'

/** Where the build keeps the page that `--help` shows; made by the command framework itself. */
const HELP_PAGE = 'dist/app/help.txt'
/** What the scripts in `completions/` call first. */
const COMPLETE = '__complete'
/** A placeholder in that page, for what is only known when it's shown. */
const VERSION_MARK = '{version}'

/**
 * The command line with the words `help` and `version`, as other programs take them, written as the flags they stand for:
 * `help rotate start` and `rotate help start` are `rotate start --help`.
 */
export const withFlags = (argv: string[]): string[] => {
  const [first, second, ...others] = argv
  if (first === 'version') return ['--version', ...argv.slice(1)]
  if (first === 'help') return [...argv.slice(1), '--help']
  if (second === 'help') return [first ?? '', ...others, '--help']
  return argv
}

/**
 * Answers `--version` and `--help` without loading the command framework, whose start alone costs several times that
 * of Node.
 * @param argv as `withFlags` returns it
 * @param read reads a file of the package
 * @returns the text, or null where the framework has to answer
 */
export const answerAtOnce = (argv: readonly string[], read: (path: string) => string): string | null => {
  const [flag, ...others] = argv
  if (flag === undefined || others.length > 0) return null
  if (flag === '--version' || flag === '-v') return `${version(read)}\n`
  if (flag === '--help' || flag === '-h') return helpPage(read)?.replace(VERSION_MARK, version(read)) ?? null
  return null
}

const version = (read: (path: string) => string): string => {
  const { name, version } = JSON.parse(read('package.json')) as { name: string; version: string }
  return `${name}/${version} ${process.platform}-${process.arch} node-${process.version}`
}

/** The page, but for a tree that was only compiled. */
const helpPage = (read: (path: string) => string): string | null => {
  try {
    return read(HELP_PAGE)
  } catch {
    return null
  }
}

/**
 * Gives such an answer from the package that has this file in `dist/app/cli`.
 * @returns false where it has none, or cannot write it: the program then tells why
 */
export const answeredAtOnce = (argv: string[]): boolean => {
  const read = (path: string) => readFileSync(join(__dirname, '../../..', path), 'utf8')
  const [first, ...typed] = argv
  const answer = first === COMPLETE ? answerCompletion(typed, read) : answerAtOnce(withFlags(argv), read)
  if (answer === null) return false
  try {
    for (let rest = Buffer.from(answer); rest.length > 0; ) rest = rest.subarray(writeSync(1, rest))
    return true
  } catch {
    return false
  }
}

import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { type ParseArgsConfig, parseArgs } from 'node:util'
import { SimulatorError, simulatorUsageError } from '../core/errors.js'

/** A flag with a value. */
export const TEXT = { type: 'string' } as const

/** A flag without a value. */
export const BOOLEAN = { type: 'boolean' } as const

const COMMON_FLAGS = { dir: { ...TEXT, default: 'sim' }, json: BOOLEAN }
const SEE_HELP = 'See all commands and flags:\n  lockstep-sim --help'

/**
 * Parses a command's flags, along with `--dir` and `--json`, which every command has.
 * @throws {SimulatorError} `USAGE`
 */
export function parseFlags<T extends NonNullable<ParseArgsConfig['options']>>(
  args: readonly string[],
  flags: T,
  allowPositionals = false,
): ReturnType<typeof parseArgs<{ options: typeof COMMON_FLAGS & T; allowPositionals: boolean }>> {
  try {
    return parseArgs({
      args: [...args],
      options: { ...COMMON_FLAGS, ...flags },
      allowPositionals,
    })
  } catch (error) {
    const [firstSentence = ''] = (error as Error).message.split(/\.\s/)
    throw simulatorUsageError(
      firstSentence.replace(/^Option/, 'flag').replace('Unknown option', 'unknown flag'),
      SEE_HELP,
    )
  }
}

/** Returns a flag's value, or throws a usage error. */
export function requireFlagValue(value: string | undefined, flag: string): string {
  if (!value) throw simulatorUsageError(`missing flag --${flag}`, SEE_HELP)
  return value
}

/**
 * Reads the password that `--password` refers to as `env:NAME`, `file:PATH` or `command:CMD`.
 * Errors never repeat a literal value or a command, since it may contain the password.
 */
export function readPasswordOption(secret: string): string {
  const [, kind, source = ''] = /^(env|file|command):(.+)$/s.exec(secret) ?? []
  if (kind === undefined) {
    throw simulatorUsageError(
      "--password doesn't accept the password itself",
      'Use env:NAME, file:PATH or command:CMD.',
    )
  }
  if (kind === 'env') {
    const value = process.env[source]
    if (value === undefined)
      throw simulatorUsageError(`environment variable ${source} of --password isn't set`)
    return value
  }
  try {
    const text =
      kind === 'file'
        ? readFileSync(source, 'utf8')
        : execFileSync('/bin/sh', ['-c', source], {
            encoding: 'utf8',
            stdio: ['ignore', 'pipe', 'inherit'],
          })
    return text.replace(/\r?\n$/, '')
  } catch {
    throw simulatorUsageError(
      kind === 'file' ? `can't read ${source} for --password` : 'the command of --password failed',
    )
  }
}

/** Writes to standard output. A closed pipe isn't an error. */
export async function print(text: string): Promise<void> {
  const error = await new Promise<NodeJS.ErrnoException | null | undefined>((resolve) =>
    process.stdout.write(`${text}\n`, resolve),
  )
  if (!error || error.code === 'EPIPE') return
  throw new SimulatorError(
    'OUTPUT_UNWRITABLE',
    `can't write to standard output: ${error.message}`,
    [],
    1,
  )
}

/**
 * Returns a table with aligned columns. The cells are short and never wrapped, so this needs no
 * library.
 */
export function formatTable(
  header: readonly string[],
  rows: readonly (readonly (string | number)[])[],
): string {
  const lines = [header, ...rows.map((row) => row.map(String))]
  const widths = header.map((_, column) =>
    lines.reduce((max, line) => Math.max(max, line[column]?.length ?? 0), 0),
  )
  return lines
    .map((line) =>
      line
        .map((cell, column) => cell.padEnd(widths[column] ?? 0))
        .join('  ')
        .trimEnd(),
    )
    .join('\n')
}

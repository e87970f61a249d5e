import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'

export const projectPath = (path: string): string =>
  fileURLToPath(new URL(`../../../${path}`, import.meta.url))

export const LOCKSTEP = projectPath('bin/run.js')

/**
 * Runs a program, and throws unless it succeeds.
 * @param env only `PATH` is added: an inherited `NODE_EXTRA_CA_CERTS` would triple the start of
 *   Node
 */
export const timed = async (
  file: string,
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
) => {
  const startedAt = performance.now()
  const options = {
    env: { PATH: process.env['PATH'], ...env },
    maxBuffer: Number.POSITIVE_INFINITY,
  }
  const { stderr } = await promisify(execFile)(file, args, options)
  return { seconds: (performance.now() - startedAt) / 1000, stderr }
}

/**
 * Alternates the subjects, so that load on the machine affects all equally. @returns the median of
 * each
 */
export const medians = async <Name extends string>(
  rounds: number,
  subjects: Readonly<Record<Name, () => Promise<{ readonly seconds: number }>>>,
): Promise<Record<Name, number>> => {
  const series = (Object.keys(subjects) as Name[]).map((name) => ({ name, times: [] as number[] }))
  for (let round = 0; round < rounds; round++) {
    for (const { name, times } of series) times.push((await subjects[name]()).seconds)
  }
  const middle = Math.floor(rounds / 2)
  const entries = series.map(({ name, times }) => [name, times.sort((a, b) => a - b)[middle]])
  return Object.fromEntries(entries)
}

export const print = (line = ''): void => void process.stdout.write(`${line}\n`)

export const row = (name: string, ...figures: string[]): void =>
  print(`${name.padEnd(31)}${figures.join('')}`.trimEnd())

export const atMost = (bar: number, value: number, unit: string): string =>
  figure(value, unit, '<=', bar, value <= bar)

export const atLeast = (bar: number, value: number, unit: string): string =>
  figure(value, unit, '>=', bar, value >= bar)

const figure = (
  value: number,
  unit: string,
  relation: string,
  bar: number,
  isMet: boolean,
): string => {
  const shown = Number.isInteger(value) ? String(value) : value.toFixed(2)
  return `${shown.padStart(6)} ${unit} (${relation} ${bar}${isMet ? '' : ', MISSED'})`.padEnd(26)
}

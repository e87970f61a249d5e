import { readFileSync } from 'node:fs'
import type { Interfaces } from '@oclif/core'
import type { CommandLine, TypedFlag } from '../../src/cli/command-line.js'

const MANIFEST = new URL('../../../oclif.manifest.json', import.meta.url)
const { commands }: Interfaces.Manifest = JSON.parse(readFileSync(MANIFEST, 'utf8'))

/** The name of a command of `test/world`, as lockstep has it. */
export const commandNamed = (word: string): string => {
  if (word.startsWith('fail')) return `dr ${word}`
  return ['repair', 'check'].includes(word) ? word : `rotate ${word}`
}

/**
 * A typed command, with the flags that the built commands declare.
 * @param words such as `--skip eu-west-1 --yes`
 */
export const lineOf = (
  command: string,
  words: string | readonly string[] = [],
  family: string | null = 'payments',
): CommandLine => {
  const flags: TypedFlag[] = []
  for (const word of typeof words === 'string' ? words.split(' ').filter(Boolean) : words) {
    if (word.startsWith('--')) flags.push({ name: word.slice(2) })
    else flags.push({ name: flags.pop()?.name ?? '', value: word })
  }
  const flagsOf = (name: string) => commands[name.replace(' ', ':')]?.flags ?? {}
  return { command, family, flags, flagsOf }
}

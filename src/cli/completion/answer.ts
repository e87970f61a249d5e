import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { REGIONS } from '../../aws/regions.js'
import { tryOrNull } from '../../common/errors.js'
import { isRotationId } from '../../common/ids.js'
import { readSettingsFile } from '../../host/files/settings-file.js'
import { stateDirectory } from '../../host/folders.js'
import { type Choices, complete } from './complete.js'

/**
 * Answers the scripts in `completions/`. The first line has the offset of a path in the word, or
 * `-`. Each further line has a candidate, a tab and its meaning.
 * @param typed the words after `lockstep`, up to the cursor
 * @param read reads a file of the package
 */
export const answerCompletion = (
  typed: readonly string[],
  read: (path: string) => string,
): string => {
  const { commands } = JSON.parse(read('oclif.manifest.json')) as Pick<Choices, 'commands'>
  const { topics } = (
    JSON.parse(read('package.json')) as { readonly oclif: Pick<Choices, 'topics'> }
  ).oclif
  const values = { ID: rotations, FAMILY: families, REGION: () => REGIONS }
  const { words, pathFrom } = complete(typed, { commands, topics, values })
  return [`${pathFrom ?? '-'}`, ...words.map(([word, meaning]) => `${word}\t${meaning}`)].join('\n')
}

/**
 * The least indented keys below `families:`. A YAML parser would take too long to load for a Tab.
 */
const families = (): readonly string[] => {
  const named = process.env['LOCKSTEP_FILE']
  const text =
    tryOrNull(() => (named ? readFileSync(named, 'utf8') : readSettingsFile('lockstep.yaml'))) ?? ''
  const [, block = ''] = /^families:[^\n]*\n((?:[ #][^\n]*\n?|\n)*)/m.exec(text) ?? []
  const [indent = ''] = /^ +(?=[^ #])/m.exec(block) ?? []
  return [...block.matchAll(/^( +)["']?([\w-]+)["']?:/gm)].flatMap(([, blanks, name = '']) =>
    blanks === indent ? [name] : [],
  )
}

/** The newest first. Empty if the folder can't be read. */
const rotations = (): readonly string[] => {
  const names = tryOrNull(() => readdirSync(join(stateDirectory(), 'rotations'))) ?? []
  return names
    .map((name) => name.replace(/\.jsonl$/, ''))
    .filter(isRotationId)
    .sort()
    .reverse()
}

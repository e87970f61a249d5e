import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { REGIONS } from '../../aws/regions.js'
import { isRotationId } from '../../common/ids.js'
import { stateDirectory } from '../../host/folders.js'
import { type Choices, complete } from './complete.js'

/**
 * Answers the scripts in `completions/`: a line with how many characters of the word come before a path, or with `-`, then
 * a line for each word that may stand there, its meaning behind a tab.
 * @param typed the words behind `lockstep`, up to the cursor
 * @param read reads a file of the package
 */
export const answerCompletion = (typed: readonly string[], read: (path: string) => string): string => {
  const { commands } = JSON.parse(read('oclif.manifest.json')) as Pick<Choices, 'commands'>
  const { topics } = (JSON.parse(read('package.json')) as { readonly oclif: Pick<Choices, 'topics'> }).oclif
  const values = {
    ID: rotations,
    FAMILY: families,
    REGION: () => REGIONS,
  }
  const { words, pathFrom } = complete(typed, { commands, topics, values })
  return [`${pathFrom ?? '-'}`, ...words.map(([word, meaning]) => `${word}\t${meaning}`), ''].join('\n')
}

/** A parser of YAML would take longer to load than people wait for a Tab; names are what is set in the least below `families:`. */
const families = (): readonly string[] => {
  try {
    const text = readFileSync(process.env['LOCKSTEP_FILE'] ?? 'lockstep.yaml', 'utf8')
    const [, block = ''] = /^families:[^\n]*\n((?:[ #][^\n]*\n?|\n)*)/m.exec(text) ?? []
    const [indent = ''] = /^ +(?=[^ #])/m.exec(block) ?? []
    return [...block.matchAll(/^( +)["']?([^\s"'#:]+)["']?:/gm)].flatMap(([, blanks, name = '']) =>
      blanks === indent ? [name] : [],
    )
  } catch {
    return []
  }
}

/** The newest first; none where there is no folder, or it cannot be read. */
const rotations = (): readonly string[] => {
  try {
    const names = readdirSync(join(stateDirectory(), 'rotations'))
    return names
      .map((name) => name.replace(/\.jsonl$/, ''))
      .filter(isRotationId)
      .sort()
      .reverse()
  } catch {
    return []
  }
}

import { symlinkSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { expect, test } from '@jest/globals'
import { projectPath } from './helpers/lockstep.js'
import { tempFolders } from './helpers/temp-folder.js'
import { onTerminal } from './helpers/terminal.js'

const newFolder = tempFolders()

/** Blocks that no test can run, by their first words, and what runs them instead. */
const ELSEWHERE: Readonly<Record<string, string>> = {
  'npm start': '.ci/run',
  'npm pack': 'scripts/check-tarball.mjs',
}

/** What a reader types, in the order of the prompts. */
const ANSWERS: readonly (readonly [RegExp, string])[] = [
  [/Passphrase of the new store:/, 'TEST-passphrase-1'],
  [/Once more:/, 'TEST-passphrase-1'],
  [/Password of .*admin.*:/i, 'TEST-officer-1'],
  [/Current password of .*:/, 'TEST-old-1'],
  [/\(y\/N\)/, 'y'],
  [/Passphrase of the store:/, 'TEST-passphrase-1'],
  // A prompt is drawn again at each key, so the next one is known by what comes before it.
  [/Wrote report\.html.*Passphrase of the store:/s, 'TEST-passphrase-1'],
  [/Asking every Region.*Passphrase of the store:/s, 'TEST-passphrase-1'],
  [/Password of .*admin.*:/i, 'TEST-officer-1'],
  [/\(y\/N\)/, 'y'],
  [/Asking every Region.*Passphrase of the store:/s, 'TEST-passphrase-1'],
  [/Password of .*admin.*:/i, 'TEST-officer-1'],
  [/\(y\/N\)/, 'y'],
]

const blocks = async (
  file = 'README.md',
): Promise<readonly (readonly [language: string, text: string])[]> => {
  const page = await readFile(projectPath(file), 'utf8')
  return [...page.matchAll(/^( *)```(\w*)\n(.*?)^ *```$/gms)].map(
    ([, indent = '', language = '', text = '']) => [
      language,
      text.replaceAll(new RegExp(`^${indent}`, 'gm'), ''),
    ],
  )
}

/** Commands must succeed unless they end in `# exit N`. A YAML block becomes lockstep.yaml. */
const asScript = ([language, text]: readonly [string, string]): readonly string[] => {
  if (language === 'yaml') return [`cat > lockstep.yaml <<'END'\n${text}END`]
  const isElsewhere = Object.keys(ELSEWHERE).some((words) => text.startsWith(words))
  return language === 'sh' && !isElsewhere
    ? [text.replaceAll(/# exit (\d)$/gm, '&& exit 1 || test $? = $1')]
    : []
}

test.each([
  ['README.md', ANSWERS],
  ['docs/disaster-recovery.md', []],
  ['docs/no-downtime.md', []],
  ['docs/sync-user.md', []],
])('the blocks of %s run on a new host and print what it shows', async (path, answers) => {
  const home = await newFolder()
  for (const [name, file] of Object.entries({
    lockstep: 'run.js',
    'lockstep-sim': 'lockstep-sim.js',
  })) {
    symlinkSync(projectPath(`bin/${file}`), join(home, name))
  }
  const page = await blocks(path)
  const script = ['set -e', "trap 'kill $(jobs -p); wait' EXIT", ...page.flatMap(asScript)].join(
    '\n',
  )
  await writeFile(join(home, 'page.sh'), script)
  const env = { HOME: home, PATH: `${home}:${process.env['PATH']}` }
  const { exitCode, screen } = await onTerminal('bash', ['page.sh'], { cwd: home, env }, answers)
  const seen = stripVTControlCharacters(screen).replaceAll('\r', '')
  expect([exitCode, exitCode === 0 ? '' : seen]).toEqual([0, ''])
  const shown = page.flatMap(([language, text]) =>
    language === '' ? text.trimEnd().split('\n') : [],
  )
  expect(shown.filter((line) => !seen.includes(line))).toEqual([])
})

test('the docs name the package as npm pack does', async () => {
  const { name, version } = JSON.parse(await readFile(projectPath('package.json'), 'utf8'))
  expect((await blocks()).some(([, text]) => text.includes(`./${name}-${version}.tgz`))).toBe(true)
})

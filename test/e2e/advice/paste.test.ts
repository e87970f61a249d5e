import { afterAll, expect, test } from '@jest/globals'
import { ROTATION_ROWS } from '../../../src/cli/catalog/catalog.js'
import { openSite, USER } from '../../helpers/site.js'
import { ALTERNATE_SCENES } from './alternate-scenes.js'
import { HSM_SCENES } from './hsm-scenes.js'
import { REPAIR_SCENES } from './repair-scenes.js'
import { RUN_SCENES } from './run-scenes.js'
import { paste, pasteSteps, type Scene, type Stage } from './scene.js'
import { STORE_SCENES } from './store-scenes.js'

const SCENES = [
  ...HSM_SCENES,
  ...RUN_SCENES,
  ...STORE_SCENES,
  ...ALTERNATE_SCENES,
  ...REPAIR_SCENES,
]

const cleanUps: (() => void)[] = []
afterAll(() => {
  for (const cleanUp of cleanUps) cleanUp()
})

/** Sets up the scene on its own site, and pastes one of the commands that are printed. */
const runScene = async (scene: Scene, index: number): Promise<void> => {
  await using site = await openSite(scene.site)
  const repairs: (() => Promise<unknown>)[] = []
  const fault: Stage['fault'] = async (words) => {
    const repair = await site.fault(words)
    repairs.push(repair)
    return repair
  }
  const stage: Stage = {
    ...site,
    fault,
    beforePasting: (repair) => repairs.push(repair),
    afterward: (cleanUp) => cleanUps.push(cleanUp),
  }
  const { error } = (await scene.stage(stage)).json
  expect(error).toMatchObject({ code: scene.shown ?? scene.code })
  const commands: string[] = error.next.flatMap(
    ({ command }: { command: string | null }) => command ?? [],
  )
  if (scene.steps) commands.unshift(commands.splice(0, scene.steps).join('\n'))
  expect(commands).toHaveLength(scene.results.length)

  const printed = commands[index]
  if (printed === undefined) return
  // Without a family, `status` knows only its own flags, and says so.
  const ofStart = [...site.clusterFlags, `--user=${USER}`, ...site.resumeFlags]
  const isLacking = (flag: string) =>
    error.next[0].text.startsWith('Add the family') && !printed.includes(`${flag.split('=')[0]} `)
  const command = [printed, ...ofStart.filter(isLacking)].join(' ')
  // --skip has to work while the fault lasts.
  if (!command.includes('--skip')) for (const repair of repairs) await repair()
  const { exitCode, screen } = await (command.includes('\n') ? pasteSteps : paste)(site, command)
  const result = `${exitCode} ${await (scene.state?.(site) ?? site.passwords())}`
  if (result !== scene.results[index]) throw new Error(`${command}\nled to "${result}":\n${screen}`)
}

test('every code of the advice table has a scene', () => {
  const codes = new Set(SCENES.map(({ code }) => code))
  expect(codes).toEqual(new Set(Object.keys(ROTATION_ROWS)))
})

const CASES = SCENES.flatMap((scene) =>
  (scene.results.length > 0 ? scene.results : ['no command']).map((result, index) => {
    const name = scene.when === undefined ? scene.code : `${scene.code} (${scene.when})`
    return { name, number: index + 1, result, scene }
  }),
)

test.concurrent.each(CASES)('command $number of $name leads to $result', ({ scene, number }) =>
  runScene(scene, number - 1))

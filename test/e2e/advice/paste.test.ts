import { execFileSync } from 'node:child_process'
import { expect, test } from '@jest/globals'
import { ADVICE } from '../../../src/cli/advice/advise.js'
import { OLD_PASSWORD } from '../../helpers/families.js'
import { openSite, type Site } from '../../helpers/site.js'
import { lockstepOnTerminal } from '../../helpers/terminal.js'
import { NEW_PASSWORD } from '../../helpers/workplace.js'
import { HSM_SCENES } from './hsm-scenes.js'
import { RUN_SCENES } from './run-scenes.js'
import type { Scene, Stage } from './scene.js'

const SCENES = [...HSM_SCENES, ...RUN_SCENES]

/** The codes that have no scene, and why. */
const NOT_STAGED = {
  USER_INCONSISTENT: 'it takes a role that differs between HSMs, and no command of the simulator can repair that',
}

/** Runs a printed command as a shell splits it, on a terminal if it will ask. */
const paste = async (site: Site, command: string) => {
  const script = `lockstep() { printf '%s\\0' "$@"; }; ${command}`
  const args = execFileSync('sh', ['-c', script], { encoding: 'utf8' }).split('\0').slice(0, -1)
  const answers: [RegExp, string][] = []
  if (/--(current-)?password prompt/.test(command)) answers.push([/password of [^\n]*:/i, OLD_PASSWORD])
  if (/--new-password (\S+=)?prompt/.test(command))
    answers.push([/password of [^\n]*:/i, NEW_PASSWORD], [/Once more/, NEW_PASSWORD])
  if (args[1] === 'start' && !args.includes('--yes')) answers.push([/\(y\/N\)/, 'y'])
  if (answers.length > 0) return lockstepOnTerminal(args, { env: site.env, cwd: site.folder }, answers)
  const { exitCode, stdout, stderr } = await site.run(args)
  return { exitCode, screen: stderr + stdout }
}

/** Stages the scene on a site of its own, and pastes one of the commands that are printed. */
const play = async (scene: Scene, index: number): Promise<void> => {
  await using site = await openSite(scene.site)
  const repairs: (() => Promise<unknown>)[] = []
  const fault: Stage['fault'] = async (words) => {
    const repair = await site.fault(words)
    repairs.push(repair)
    return repair
  }
  const { error } = (await scene.stage({ ...site, fault, beforePasting: (repair) => repairs.push(repair) })).json
  expect(error).toMatchObject({ code: scene.shown ?? scene.code })
  const commands: string[] = error.next.flatMap(({ command }: { command: string | null }) => command ?? [])
  expect(commands).toHaveLength(scene.results.length)

  const command = commands[index] ?? ''
  // --skip has to work while the fault lasts.
  if (!command.includes('--skip')) for (const repair of repairs) await repair()
  const { exitCode, screen } = await paste(site, command)
  const result = `${exitCode} ${await site.passwords()}`
  if (result !== scene.results[index]) throw new Error(`${command}\nled to "${result}":\n${screen}`)
}

test('every code of the advice table has a scene', () => {
  const codes = new Set([...SCENES.map(({ code }) => code), ...Object.keys(NOT_STAGED)])
  expect(codes).toEqual(new Set(Object.keys(ADVICE)))
})

const CASES = SCENES.flatMap((scene) =>
  scene.results.map((result, index) => {
    const name = scene.when === undefined ? scene.code : `${scene.code} (${scene.when})`
    return { name, number: index + 1, result, scene }
  }),
)

/** A busy HSM is asked again for 30 s. */
const TIMEOUT_MS = 120_000

test.concurrent.each(CASES)(
  'command $number of $name leads to $result',
  ({ scene, number }) => play(scene, number - 1),
  TIMEOUT_MS,
)

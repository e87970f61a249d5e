// What a person sees of the real program, on a terminal of 80 columns and 24 rows.
import { expect, test } from '@jest/globals'
import { expectAtAGlance } from '../assertions/screens.js'
import { ROTATE, Workspace } from '../harness/workspace.js'
import { startLockstepInTerminal } from './terminal.js'

test('a hook that fails keeps all its lines under its step, and the pause fits the screen', async () => {
  await using workspace = await Workspace.open('cmu', {
    'before-change': 'if [ $LOCKSTEP_REGION = eu-west-1 ]; then seq 200; false; fi',
    'after-change': String.raw`printf 'half\rstarted'`,
  })
  const shown = await show(workspace, ROTATE)
  const lines = Array.from({ length: 200 }, (_, at) => `    | ${at + 1}\n`).join('')
  expect(shown).toContain(
    `\nStage 2 of 2: eu-west-1\n  Running before-change\n${lines}  ✖ before-change failed (`,
  )
  expect(shown).toMatch(
    /✔ hsm-.* login verified\n.*Published .*\n.*Running .*\n {4}\| started\n.*✔ Started .*\n.*s of downtime/,
  )
  expect(shown).not.toMatch(/[◼❯⠀-⣿]/)
  expect(shown.match(/exited with code 1/g)).toHaveLength(1)
  expectAtAGlance(shown, /! Paused/)
})

test('after a kill, status and check fit the screen, and a resume claims no downtime that it missed', async () => {
  await using workspace = await Workspace.open('cloudhsm-cli', {
    'before-change': 'test -z "$KILL" || kill -9 $PPID',
    'after-change': 'true',
  })
  await workspace.run(ROTATE, { KILL: 'yes' })
  expectAtAGlance(await show(workspace, 'status'), /^✖ The rotation of payments was killed/)
  expectAtAGlance(await show(workspace, 'check'), /^✖ payments isn't ready/)
  const resumed = await show(workspace, 'rotate resume --yes')
  expect(resumed.match(/\S+(?= works, after .* of downtime)/g)).toEqual(['eu-west-1'])
  expect(resumed).toContain('✔ Rotated the password of app_crypto on 2 clusters')
})

test("a hook's prompt stays on the screen, and a pipe gets only the JSON", async () => {
  await using workspace = await Workspace.open('cloudhsm-cli', {
    'before-change': 'printf "Word for $LOCKSTEP_REGION: " > /dev/tty; read -r < /dev/tty',
    'after-change': 'echo started',
  })
  const args = [...ROTATE.split(' '), '--json']
  const screen = startLockstepInTerminal(args, workspace.host(), '"$@" | cat > out.json', {
    cols: 50,
    rows: 24,
  })
  for (const region of ['us-east-1', 'eu-west-1']) {
    await screen.until(new RegExp(`Word for ${region}`))
    screen.type('please\r')
  }
  await screen.ended
  expect(screen.text().match(/before-change\nWord for \S+ please\n {2}✔ Stopped/g)).toHaveLength(2)
  expect(JSON.parse(await workspace.read('out.json')).outcome).toBe('done')
})

async function show(workspace: Workspace, line: string): Promise<string> {
  const screen = startLockstepInTerminal(line.split(' '), workspace.host())
  await screen.ended
  return screen.text()
}

import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { cmuFamily, OLD_PASSWORD, testFamily } from '../helpers/families.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { lockstepOnScreen } from '../helpers/terminal.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'

const fleet = sharedFleet({
  drawn: testFamily('drawn', { source: 2, destination: 2 }),
  crowded: cmuFamily('crowded', { source: 1, destination: 9 }),
  copied: testFamily('copied', { source: 1, destination: 1 }),
  resized: testFamily('resized', { source: 1, destination: 1 }),
  hooked: testFamily('hooked', { source: 1, destination: 1 }),
  piped: testFamily('piped', { source: 1, destination: 1 }),
})

test('the operator and a watcher see the running step on a terminal, and only finished ones stay', async () => {
  const place = await fleet.at('drawn')
  const hsms = (await place.hsmIds()).source.flatMap((hsmId) => ['--hsm', hsmId])
  const application = ['logged-in', ...hsms, '--user', 'CU:app_crypto']
  await fleet.fault(...application)
  const terminal = {
    env: { ...place.env, LANG: 'C.UTF-8' },
    cwd: place.folder,
    columns: 80,
    rows: 40,
  }
  const run = lockstepOnScreen(
    [
      ...['rotate', 'start', ...place.clusterFlags, ...place.resumeFlags, '--user=CU:app_crypto'],
      ...['--current-password=env:OLD', '--new-password=generate', '--wait-for-drain=40s'],
    ],
    terminal,
  )
  await run.until(/✔ Checks .*Rollback +possible.*SIMULATOR.*\(y\/N\)/s)
  run.type('y\r')
  const running =
    /❯ Source +us-east-1\n.* cluster-\S+: user change-password\n◼ Canary +eu-west-1\n◼ Finish\n\n(.*\n)?. 0 of 4 HSMs/
  await run.until(running)
  await run.until(/Waiting \d+ s: an application is still logged in/)
  const watch = lockstepOnScreen(['rotate', 'status', '--watch'], terminal)
  await watch.until(running)
  await fleet.fault(...application, '--off')

  expect(await Promise.all([run.ended, watch.ended])).toEqual([0, 0])
  for (const screen of [run.text(), watch.text()]) {
    expect(screen).toMatch(
      /✔ Canary .*\n {2}✔ .*login succeeded\n✔ Finish +new password is current\n[^✔]*✔ .*CU:app_crypto (has|completed)/,
    )
    expect(screen).not.toMatch(/[❯◼›]/)
  }
})

test('a step with many HSMs shows only some of them, and counts them all', async () => {
  const place = await fleet.at('crowded')
  const busy = (await place.hsmIds()).destination.slice(1).flatMap((hsmId) => ['--hsm', hsmId])
  const application = ['logged-in', ...busy, '--user', 'CU:app_crypto']
  await fleet.fault(...application)
  const run = lockstepOnScreen(
    [
      ...['rotate', 'start', ...place.clusterFlags, ...place.resumeFlags, '--user=CU:app_crypto'],
      ...['--current-password=env:OLD', '--new-password=generate', '--wait-for-drain=2m', '--yes'],
    ],
    { env: { ...place.env, LANG: 'C.UTF-8' }, cwd: place.folder, columns: 80 },
  )
  await run.until(/✔ Store .*\n(.*\n){4}❯ Rollout .*\n( {2}. .* syncUser \d+ 1.*\n){6}◼ Finish/)
  await fleet.fault(...application, '--off')
  expect(await run.ended).toBe(0)
  expect(run.text()).toMatch(/✔ Rollout +8 HSMs verified\n✔ Finish/)
})

test('the list follows the size of the window, and a watcher sees a wait that has begun', async () => {
  const place = await fleet.at('resized')
  const terminal = {
    env: { ...place.env, LANG: 'C.UTF-8' },
    cwd: place.folder,
    columns: 50,
    rows: 40,
  }
  const run = lockstepOnScreen(
    [
      ...['rotate', 'start', ...place.clusterFlags, ...place.resumeFlags, '--user=CU:app_crypto'],
      ...['--current-password=env:OLD', '--new-password=generate', '--bake-time=10m', '--yes'],
    ],
    terminal,
  )
  await run.until(/Waiting .*: bake time/)
  run.resize(100)
  await run.until(/: user change-password, login succeeded\n/)
  const watch = lockstepOnScreen(['rotate', 'status', '--watch'], terminal)
  await watch.until(/Waiting .*: bake time/)
  run.type('\u0003')
  expect(await Promise.all([run.ended, watch.ended])).toEqual([4, 4])
  // The step had done its work before the watcher came.
  expect(watch.text()).toMatch(/✔ Source +1 HSM verified/)
})

test("a hook's output ends with one line break, on a terminal and in a log", async () => {
  const place = await fleet.at('hooked')
  const start = [
    ...['rotate', 'start', ...place.clusterFlags, ...place.resumeFlags, '--user=CU:app_crypto'],
    ...['--before-change=printf stopped', '--after-change=echo started'],
    ...['--new-password=generate', '--yes'],
  ]
  const terminal = { env: place.env, cwd: place.folder, columns: 80, rows: 50 }
  const run = lockstepOnScreen([...start, '--current-password=env:OLD'], terminal)
  expect(await run.ended).toBe(0)
  expect(run.text()).toMatch(/^stopped *\n--before-change succeeded/m)
  expect(run.text()).toMatch(/^started\n--after-change succeeded/m)

  const { stderr } = await place.run(start, { ownProcess: true })
  expect(stderr).toMatch(/^stopped\n.* --before-change succeeded/m)
  expect(stderr).toMatch(/^started\n.* --after-change succeeded/m)
})

test('--events - has stdout to itself, and ends with the document', async () => {
  const place = await fleet.at('piped')
  const { exitCode, stdout, stderr } = await place.run([
    ...[
      'rotate',
      'start',
      ...place.clusterFlags,
      ...place.resumeFlags,
      '--user=CU:app_crypto',
      '--yes',
    ],
    ...[
      '--current-password=env:OLD',
      '--new-password=generate',
      '--pause-before=canary',
      '--events=-',
    ],
  ])
  const events = stdout
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line).event)
  expect(events.at(-1)).toMatchObject({
    type: 'ended',
    exitCode: 4,
    document: { outcome: 'paused' },
  })
  expect([exitCode, stderr]).toEqual([4, expect.stringContaining('lockstep rotate resume')])
})

test('the store get commands of a pause and of a rollback copy the passwords that they name', async () => {
  const place = await fleet.at('copied')
  const paste = async ({ stdout }: { stdout: string }, file: string) => {
    const [, command = ''] = /^ {2}lockstep (store get .*)$/m.exec(stdout) ?? []
    await place.run(command.split(' '))
    return readFile(join(place.folder, file), 'utf8')
  }
  await place.start(['--pause-before=canary'])
  expect(
    await paste(await place.run(['rotate', 'status', ...place.storeFlags]), 'new-password'),
  ).toBe(NEW_PASSWORD)
  const rollback = [
    'rotate',
    'rollback',
    ...place.clusterFlags,
    '--user=CU:app_crypto',
    ...place.resumeFlags,
  ]
  expect(await paste(await place.run(rollback), 'old-password')).toBe(OLD_PASSWORD)
})

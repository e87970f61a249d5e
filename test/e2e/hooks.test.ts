import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { endOf, openSite, type Site, USER } from '../helpers/site.js'
import { expectCompleted, expectRolledBack } from './expectations.js'

const LOG = 'echo $LOCKSTEP_HOOK $LOCKSTEP_OUTCOME >> hooks.log'
const HOOKS = [`--before-change=${LOG}`, `--after-change=${LOG}`]

const logOf = async ({ folder }: Site) =>
  (await readFile(join(folder, 'hooks.log'), 'utf8')).trim().split('\n')

test('--before-change runs in each run that writes, and --after-change gets the outcome', async () => {
  await using site = await openSite()
  await site.start([...HOOKS, '--pause-before=canary'])
  await expectRolledBack(site, await site.rollback(HOOKS))
  expect(await logOf(site)).toEqual(['before-change', 'before-change', 'after-change rolled-back'])
})

test('after a failed --after-change a start is refused, and resume runs only the hook', async () => {
  await using site = await openSite()
  expect(endOf(await site.start(['--after-change=false']))).toBe('6 completed HOOK_FAILED')
  expect(endOf(await site.status())).toBe('6 completed HOOK_FAILED')
  expect(endOf(await site.startWithoutOld(['--new-password=generate']))).toBe(
    '4 refused ROTATION_IN_PROGRESS',
  )
  expect(endOf(await site.resume())).toBe('6 completed HOOK_FAILED')

  await site.fault(`logged-in --user ${USER}`)
  const before = await site.hsmStates({ counters: true })
  await expectCompleted(site, await site.resume(HOOKS))
  expect(await logOf(site)).toEqual(['after-change completed'])
  expect(await site.hsmStates({ counters: true })).toEqual(before)
})

test("a hook doesn't inherit the terminals of the admin's sessions", async () => {
  await using site = await openSite()
  await site.start(['--before-change=readlink /proc/$$/fd/* >> hooks.log; true'], {
    ownProcess: true,
  })
  const inherited = await logOf(site)
  expect(inherited.length).toBeGreaterThanOrEqual(3)
  expect(inherited.filter((path) => path.includes('ptmx'))).toEqual([])
})

test("a hook doesn't inherit CLOUDHSM_PIN", async () => {
  await using site = await openSite()
  const env = { CLOUDHSM_PIN: 'app:TEST-pin-1', SRC_CLOUDHSM_PIN: 'app:TEST-pin-2' }
  await site.start(['--before-change=echo "pin:$CLOUDHSM_PIN$SRC_CLOUDHSM_PIN" >> hooks.log'], {
    env,
  })
  expect(await logOf(site)).toEqual(['pin:'])
})

import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { expectCompleted } from '../helpers/cli-rotation.js'
import { holdBeforeChange } from '../helpers/hold.js'
import { testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'

const fleet = sharedFleet({
  twice: testFamily('twice'),
  early: testFamily('early'),
  impatient: testFamily('impatient'),
  late: testFamily('late'),
  starting: testFamily('starting'),
  leaving: testFamily('leaving'),
})

/** Does something once, as soon as a line has been seen. */
const once = (line: string, act: (pid: number) => void) => {
  let done = false
  return (text: string, pid: number): void => {
    if (done || !text.includes(line)) return
    done = true
    act(pid)
  }
}

test('a second run exits with 5 and names the first, which completes', async () => {
  const place = await fleet.at('twice')
  const hold = holdBeforeChange(place)
  const first = place.start([hold.flag])
  const pid = await hold.reached()
  const refused = [
    await place.start(),
    await place.rollback(),
    await place.start([], { env: { LOCKSTEP_STATE_DIR: join(place.folder, 'another account') } }),
  ]
  await hold.release()

  const ended = await first
  await expectCompleted(place, ended)
  for (const { exitCode, json } of refused) {
    expect([exitCode, json.error.code]).toEqual([5, 'LOCKED'])
    for (const fact of [ended.json.rotationId, `${pid}`]) expect(json.error.message).toContain(fact)
  }
  expect((await place.kept()).locks).toEqual([])
})

describe('Ctrl-C', () => {
  test('before anything changed: exit 130, nothing is left behind', async () => {
    const place = await fleet.at('early')
    const before = await place.truth()
    const onStderr = once('[preflight] started', (pid) => process.kill(pid, 'SIGINT'))
    const ended = await place.start([], { onStderr })
    expect(ended.exitCode).toBe(130)
    expect(ended.json.error.code).toBe('INTERRUPTED')
    expect(await place.truth()).toEqual(before)
    expect(await place.kept()).toEqual({ rotations: [], store: false, locks: [] })
  })

  test('twice before anything changed: exit 130 at once', async () => {
    const place = await fleet.at('impatient')
    const hsms = await place.hsmIds()
    const before = await place.truth()
    await fleet.fault('silent', '--hsm', hsms.source[0] ?? '')
    const first = once('[preflight] started', (pid) => process.kill(pid, 'SIGINT'))
    const second = once('Ctrl-C', (pid) => process.kill(pid, 'SIGINT'))
    const onStderr = (text: string, pid: number) => {
      first(text, pid)
      second(text, pid)
    }
    const ended = await place.start([], { onStderr })
    expect(ended.exitCode).toBe(130)
    expect(ended.json.error.code).toBe('INTERRUPTED')
    expect(await place.truth()).toEqual(before)
    expect((await place.run(['rotate', 'list', '--json'])).json).toEqual({ rotations: [] })
  })

  test('in the middle: exit 4, and resume completes', async () => {
    const place = await fleet.at('late')
    const hold = holdBeforeChange(place)
    const started = place.start([hold.flag], { onStderr: once('Ctrl-C', hold.release) })
    process.kill(await hold.reached(), 'SIGINT')
    const ended = await started
    expect(ended.exitCode).toBe(4)
    expect(ended.json).toMatchObject({ outcome: 'paused', error: { code: 'INTERRUPTED' } })
    const resumed = await place.resume()
    expect(resumed.exitCode).toBe(0)
    expect(resumed.json.failedLogins).toBe(0)
    expect(await place.holds('CU:app_crypto', NEW_PASSWORD)).toEqual([true, true])
  })

  test('while the program still gathers what it needs: exit 130, and of a rotation that was begun its document and 4', async () => {
    const place = await fleet.at('starting')
    // The command that prints the password interrupts the program that waits for it.
    const interrupting =
      '--officer-password=command:kill -INT $PPID; while kill -0 $PPID; do sleep 0.05; done 2>/dev/null'
    const started = await place.start([interrupting], { ownProcess: true })
    expect([started.exitCode, started.json.error.code, Object.keys(started.json)]).toEqual([
      130,
      'INTERRUPTED',
      ['error'],
    ])
    expect(await place.kept()).toEqual({ rotations: [], store: false, locks: [] })
    const paused = await place.start(['--pause-before=change'])
    const resumed = await place.resume([interrupting], { ownProcess: true })
    expect([resumed.exitCode, resumed.json.rotationId, resumed.json.error.code]).toEqual([
      4,
      paused.json.rotationId,
      'INTERRUPTED',
    ])
  })

  test('twice in the middle: exit 4 at once, with the document of the rotation', async () => {
    const place = await fleet.at('leaving')
    const hold = holdBeforeChange(place)
    const started = place.start([hold.flag], { onStderr: once('Ctrl-C', (pid) => process.kill(pid, 'SIGINT')) })
    process.kill(await hold.reached(), 'SIGINT')
    const ended = await started
    await hold.release()
    expect(ended.exitCode).toBe(4)
    expect(ended.json).toMatchObject({ outcome: 'paused', error: { code: 'INTERRUPTED' } })
    expect(ended.json.error.suggestions).toEqual([`lockstep rotate resume --rotation ${ended.json.rotationId}`])
  })
})

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { expect, jest, test } from '@jest/globals'
import { readProcessIdentity, readProcessState } from '../../../src/core/os/process-identity.js'
import { projectPath } from '../../harness/project.js'

const [SCOPE = '', PID, START_TIME] = readProcessIdentity()?.split(' ') ?? []
/** A PID that no process can have, since Linux has none above 2 to the power of 22. */
const UNUSED_PID = 5_000_000

test('a process is gone once it is killed, even as a zombie, but not while it is suspended', async () => {
  const script = `
    const { readProcessIdentity } = await import(process.argv[1])
    process.stdout.write(readProcessIdentity())
    process.stdin.resume()`
  const module = projectPath('dist/src/core/os/process-identity.js')
  const child = spawn(process.execPath, [
    '--title=a) Z (b',
    '--input-type=module',
    '-e',
    script,
    module,
  ])
  const identity = String(await once(child.stdout, 'data'))
  child.kill('SIGSTOP')
  const whileSuspended = readProcessState(identity)
  child.kill('SIGKILL')
  // Node can't reap the child while this loop runs.
  while (!readFileSync(`/proc/${child.pid}/status`, 'utf8').includes('zombie'));
  const asZombie = readProcessState(identity)
  await once(child, 'close')
  expect({ whileSuspended, asZombie, onceReaped: readProcessState(identity) }).toEqual({
    whileSuspended: 'alive',
    asZombie: 'gone',
    onceReaped: 'gone',
  })
})

test('a process is gone if another one has its PID now', () => {
  expect(readProcessState(`${SCOPE} ${PID} ${START_TIME}`)).toBe('alive')
  expect(readProcessState(`${SCOPE} ${PID} ${Number(START_TIME) - 1}`)).toBe('gone')
})

test.each([
  ['another boot', `0${SCOPE} ${UNUSED_PID} 1`],
  ['another PID namespace', `${SCOPE.replace('pid:[', 'pid:[1')} ${UNUSED_PID} 1`],
  ['a process group', `${SCOPE} -${UNUSED_PID} 1`],
  ['a path', `${SCOPE} self 1`],
  ['nothing', ''],
])("an identity that names %s isn't known to be gone", (_, identity) => {
  expect(readProcessState(identity)).toBe('unknown')
})

test("another user's process isn't gone just because /proc hides it", () => {
  const identity = `${SCOPE} ${UNUSED_PID} 1`
  expect(readProcessState(identity)).toBe('gone')
  using _ = jest.spyOn(process, 'kill').mockImplementation(() => {
    throw Object.assign(new Error('kill EPERM'), { code: 'EPERM' })
  })
  expect(readProcessState(identity)).toBe('unknown')
})

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { hostname, userInfo } from 'node:os'
import { describe, expect, test } from '@jest/globals'
import type { ClusterId } from '../../src/common/ids.js'
import { socketPath } from '../../src/host/abstract-socket.js'
import { machineLocks } from '../../src/locks/machine-locks.js'
import { operatorErrorOf } from '../helpers/errors.js'
import { lockedAt, ownRotation, ownService } from '../helpers/own-service.js'

const [one, two] = ['cluster-aaaaaaaaaaa', 'cluster-bbbbbbbbbbb'] as [ClusterId, ClusterId]

describe('locks on clusters', () => {
  test('a second taker learns who holds the lock', async () => {
    const [service, rotation] = [ownService(), ownRotation()]
    const held = await machineLocks(service).acquire([one], rotation)
    const error = await operatorErrorOf(() => machineLocks(service).acquire([two, one], null))
    expect([error.code, error.exitCode, error.message]).toEqual(['LOCKED', 5, `${one} is in use by ${rotation}`])
    expect(error.next[0]).toContain(`process ${process.pid} of ${userInfo().username} on ${hostname()}`)
    await held.release()
  })

  test('a refused taker leaves no lock behind, and a released one can be taken', async () => {
    const service = ownService()
    const held = await machineLocks(service).acquire([two], null)
    await operatorErrorOf(() => machineLocks(service).acquire([one, two], null))
    expect(await lockedAt(service)).toEqual([two])
    await held.release()
    expect(await lockedAt(service)).toEqual([])
    const again = await machineLocks(service).acquire([two, one, two], null)
    expect(await lockedAt(service)).toEqual([one, two])
    await again.release()
  })

  test('of many takers at once exactly one gets it', async () => {
    const service = ownService()
    const results = await Promise.allSettled(
      Array.from({ length: 20 }, () => machineLocks(service).acquire([one, two], null)),
    )
    const won = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
    expect(won).toHaveLength(1)
    await won[0]?.release()
  })

  test('clusters of two simulators are others in spite of their IDs; whatever way leads to AWS, they are the same', async () => {
    const held = [
      await machineLocks(ownService()).acquire([one], null),
      await machineLocks(ownService()).acquire([one], null),
    ]
    const own = `cluster-${ownRotation().slice(-4).replace(/\d/g, 'x')}machine` as ClusterId
    held.push(await machineLocks(undefined).acquire([own], null))
    for (const way of ['https://vpce-1.cloudhsmv2.eu-west-1.vpce.amazonaws.com', 'http://proxy.example:8080']) {
      expect((await operatorErrorOf(() => machineLocks(way).acquire([own], null))).code).toBe('LOCKED')
    }
    for (const lock of held) await lock.release()
  })

  test('are found by their rotation, from every account', async () => {
    const [service, rotation] = [ownService(), ownRotation()]
    const held = await machineLocks(service).acquire([two, one], rotation)
    const found = await machineLocks(undefined).find(rotation)
    expect(found.map(({ clusterId, process }) => [clusterId, process])).toEqual([
      [one, 'runs'],
      [two, 'runs'],
    ])
    await held.release()
    expect(await machineLocks(undefined).find(rotation)).toEqual([])
  })

  test('a program that is none of ours is not driven out, and how to find it is said', async () => {
    const service = ownService()
    const name = `lockstep/${one}/${new URL(service).host}`
    const stranger = createServer().listen(socketPath(name))
    await once(stranger, 'listening')
    const error = await operatorErrorOf(() => machineLocks(service).acquire([one], null))
    expect([error.code, error.exitCode, error.next[1]]).toEqual(['LOCKED', 5, `sudo ss -xlp | grep ${name}`])
    stranger.close()
  })

  test('have names of the greatest length, which every version of Node takes for the same', () => {
    expect(socketPath('lockstep')).toHaveLength(108)
  })
})

/** Takes the lock as a process of its own. @param then what it does with it */
const takenElsewhere = (service: string, then: string) => {
  const moduleAt = (path: string) => JSON.stringify(new URL(`../../src/${path}`, import.meta.url).href)
  const program = `
    const { machineLocks } = await import(${moduleAt('locks/machine-locks.js')})
    const { startInTerminal } = await import(${moduleAt('hsm/process/terminal.js')})
    const locks = machineLocks('${service}')
    await locks.acquire(['${one}'], null)
    ${then}`
  return spawn(process.execPath, ['--input-type=module', '-e', program], { stdio: ['ignore', 'pipe', 'inherit'] })
}

describe('the lock of another process', () => {
  test('is held while it is stopped, and free once it is killed, although its utility lives on', async () => {
    const service = ownService()
    const holder = takenElsewhere(
      service,
      `const options = { args: ['-c', 'echo $PPID; exec /bin/sleep 60'], cwd: '/', ignoredSignals: ['HUP'] }
      startInTerminal({ path: '/bin/sh', env: {} }, options).onOutput(console.log)`,
    )
    const [line] = await once(holder.stdout, 'data')
    const utility = Number(String(line))
    holder.kill('SIGSTOP')
    const error = await operatorErrorOf(() => machineLocks(service).acquire([one], null))
    expect(error.next[0]).toContain(`process ${holder.pid} `)
    holder.kill('SIGKILL')
    await once(holder, 'exit')
    const held = await machineLocks(service).acquire([one], null)
    expect(() => process.kill(utility, 0)).not.toThrow()
    await held.release()
    process.kill(utility, 'SIGKILL')
  })

  test('does not keep it from its end', async () => {
    expect(await once(takenElsewhere(ownService(), ''), 'exit')).toEqual([0, null])
  })
})

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { hostname, userInfo } from 'node:os'
import { describe, expect, test } from '@jest/globals'
import type { ClusterId } from '../../src/common/ids.js'
import { socketPath } from '../../src/host/abstract-socket.js'
import { machineLocks } from '../../src/locks/machine-locks.js'
import { operatorErrorOf } from '../helpers/errors.js'
import { clustersInUse, uniqueEndpoint, uniqueRotationId } from '../helpers/unique-names.js'

const [clusterA, clusterB] = ['cluster-aaaaaaaaaaa', 'cluster-bbbbbbbbbbb'] as [ClusterId, ClusterId]

describe('locks on clusters', () => {
  test("a second run on this host is refused with the lock's holder", async () => {
    const [service, rotation] = [uniqueEndpoint(), uniqueRotationId()]
    const held = await machineLocks(service).acquire([clusterA], rotation)
    const error = await operatorErrorOf(() => machineLocks(service).acquire([clusterB, clusterA], null))
    expect([error.code, error.exitCode, error.message]).toEqual(['LOCKED', 5, `${clusterA} is in use by ${rotation}`])
    expect(error.next[0]).toContain(`process ${process.pid} of ${userInfo().username} on ${hostname()}`)
    await held.release()
  })

  test('a refused run leaves no lock behind, and a released lock can be taken', async () => {
    const service = uniqueEndpoint()
    const held = await machineLocks(service).acquire([clusterB], null)
    await operatorErrorOf(() => machineLocks(service).acquire([clusterA, clusterB], null))
    expect(await clustersInUse(service)).toEqual([clusterB])
    await held.release()
    expect(await clustersInUse(service)).toEqual([])
    const again = await machineLocks(service).acquire([clusterB, clusterA, clusterB], null)
    expect(await clustersInUse(service)).toEqual([clusterA, clusterB])
    await again.release()
  })

  test("if many runs race for this host's lock, exactly one gets it", async () => {
    const service = uniqueEndpoint()
    const results = await Promise.allSettled(
      Array.from({ length: 20 }, () => machineLocks(service).acquire([clusterA, clusterB], null)),
    )
    const won = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
    expect(won).toHaveLength(1)
    await won[0]?.release()
  })

  test('each simulator has its own locks, and all endpoints of AWS share theirs', async () => {
    const held = [
      await machineLocks(uniqueEndpoint()).acquire([clusterA], null),
      await machineLocks(uniqueEndpoint()).acquire([clusterA], null),
    ]
    const own = `cluster-${uniqueRotationId().slice(-4).replace(/\d/g, 'x')}machine` as ClusterId
    held.push(await machineLocks(undefined).acquire([own], null))
    for (const endpoint of ['https://vpce-1.cloudhsmv2.eu-west-1.vpce.amazonaws.com', 'http://proxy.example:8080']) {
      expect((await operatorErrorOf(() => machineLocks(endpoint).acquire([own], null))).code).toBe('LOCKED')
    }
    for (const lock of held) await lock.release()
  })

  test("this host's locks are found by their rotation", async () => {
    const [service, rotation] = [uniqueEndpoint(), uniqueRotationId()]
    const held = await machineLocks(service).acquire([clusterB, clusterA], rotation)
    const found = await machineLocks(undefined).find(rotation)
    expect(found.map(({ clusterId, process }) => [clusterId, process])).toEqual([
      [clusterA, 'runs'],
      [clusterB, 'runs'],
    ])
    await held.release()
    expect(await machineLocks(undefined).find(rotation)).toEqual([])
  })

  test('a lock held by an unknown program is refused with the command that finds it', async () => {
    const service = uniqueEndpoint()
    const name = `lockstep/${clusterA}/${new URL(service).host}`
    const otherProgram = createServer().listen(socketPath(name))
    await once(otherProgram, 'listening')
    const error = await operatorErrorOf(() => machineLocks(service).acquire([clusterA], null))
    expect([error.code, error.exitCode, error.next[0]]).toMatchObject([
      'LOCKED',
      5,
      { command: `sudo ss -xlp | grep ${name}` },
    ])
    otherProgram.close()
  })

  test('socket names have the maximum length, so that all Node versions pad them alike', () => {
    expect(socketPath('lockstep')).toHaveLength(108)
  })
})

/** Takes the lock in another process, which then runs `then`. */
const takenElsewhere = (service: string, then: string) => {
  const moduleAt = (path: string) => JSON.stringify(new URL(`../../src/${path}`, import.meta.url).href)
  const program = `
    const { machineLocks } = await import(${moduleAt('locks/machine-locks.js')})
    const { startInTerminal } = await import(${moduleAt('hsm/process/terminal.js')})
    const locks = machineLocks('${service}')
    await locks.acquire(['${clusterA}'], null)
    ${then}`
  return spawn(process.execPath, ['--input-type=module', '-e', program], { stdio: ['ignore', 'pipe', 'inherit'] })
}

describe('the lock of another process', () => {
  test("a lock is held while its process is stopped, and free once it's killed, even if its utility still runs", async () => {
    const service = uniqueEndpoint()
    const holder = takenElsewhere(
      service,
      `const options = { args: ['-c', 'echo $PPID; exec /bin/sleep 60'], cwd: '/', ignoredSignals: ['HUP'] }
      startInTerminal({ path: '/bin/sh', env: {} }, options).onOutput(console.log)`,
    )
    const [line] = await once(holder.stdout, 'data')
    const utility = Number(String(line))
    holder.kill('SIGSTOP')
    const error = await operatorErrorOf(() => machineLocks(service).acquire([clusterA], null))
    expect(error.next[0]).toContain(`process ${holder.pid} `)
    holder.kill('SIGKILL')
    await once(holder, 'exit')
    const held = await machineLocks(service).acquire([clusterA], null)
    expect(() => process.kill(utility, 0)).not.toThrow()
    await held.release()
    process.kill(utility, 'SIGKILL')
  })

  test("a held lock doesn't keep its process from exiting", async () => {
    expect(await once(takenElsewhere(uniqueEndpoint(), ''), 'exit')).toEqual([0, null])
  })
})

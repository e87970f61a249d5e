import { AssertionError } from 'node:assert'
import { jest } from '@jest/globals'
import { TerminalIo } from '../../../src/cli/terminal/terminal-io.js'
import type { UtilityName } from '../../../src/core/model/utility.js'
import type { CommandGroup } from '../../../src/selftest/assumption.js'
import type { SelftestResult } from '../../../src/selftest/verdict.js'
import { inFakeTime } from '../../harness/fake-time.js'
import { type Additions, Deployment, type Platform, SOURCE, STANDBY } from './deployment.js'

/** One use of a command, which does no harm with the simulator's default switches. */
export interface Scene {
  /** The row of the verdict that has the command. */
  readonly group: CommandGroup
  readonly name: string
  /** The only utility with which the scene is possible. */
  readonly utility?: UtilityName
  readonly additions?: Additions
  /** @throws {AssertionError} if the command fails, reports a false success, or damages something */
  play(deployment: Deployment): Promise<void>
}

/** Plays a scene on a simulator of its own, and describes the harm, or returns null. */
export function playScene(scene: Scene, platform: Platform): Promise<string | null> {
  return inFakeTime(async () => {
    await using deployment = await Deployment.start(platform, scene.additions)
    try {
      await scene.play(deployment)
      return null
    } catch (error) {
      if (error instanceof AssertionError) return `${scene.name}: ${error.message}`
      throw error
    }
  })
}

/** Runs the whole selftest, with a person who does what each screen asks, and then says yes. */
export function playSelftest(platform: Platform): Promise<SelftestResult> {
  return inFakeTime(async () => {
    await using deployment = await Deployment.start(platform)
    const write = jest.spyOn(TerminalIo.prototype, 'write')
    const ask = jest.spyOn(TerminalIo.prototype, 'askYesNo').mockImplementation(async () => {
      const screen = write.mock.calls.map(([, text]) => text).join('')
      for (const [, fault = ''] of screen.matchAll(/lockstep-sim\.js'? fault (.*) --dir /g))
        await deployment.fault(fault)
      await deployment.followConfigAdvice(screen)
      write.mockClear()
      return true
    })
    try {
      const clusters = [SOURCE, STANDBY].map(
        ({ region, clusterId }) => `--cluster ${region}/${clusterId}`,
      )
      const { stdout } = await deployment.run(
        `selftest ${clusters.join(' ')} --admin-password env:ADMIN --json`,
      )
      const result = JSON.parse(stdout)
      if ('error' in result) throw new Error(`The selftest has no verdict: ${stdout}`)
      return result
    } finally {
      ask.mockRestore()
      write.mockRestore()
    }
  })
}

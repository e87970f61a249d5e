import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { jest } from '@jest/globals'
import { Config } from '@oclif/core'
import { runCommand } from '@oclif/test'
import { OpenServices } from '../../src/family/services/open-services.js'
import type { ClusterSource } from './clusters.js'

const root = join(dirname(fileURLToPath(import.meta.url)), '../../..')

export interface Ended {
  readonly stdout: string
  readonly stderr: string
  readonly exitCode: number
}

/**
 * Loads commands from `dist/src`. Unlike the bundle in `dist/app`, they share their modules with
 * the test.
 */
const compiledCommands = async (): Promise<Config> => {
  const config = (await Config.load({ root })) as Config
  // They set up and end the whole process.
  for (const plugin of config.getPluginsList()) Object.assign(plugin, { hooks: {} })
  for (const command of config.commands) {
    const { id } = command
    command.load = async () => {
      const { default: found } = await import(`../../src/commands/${id.replace(':', '/')}.js`)
      return Object.assign(found, { id })
    }
  }
  return config
}

/** Runs one command in this process. `source` replaces AWS. */
export const run = async (argv: readonly string[], source?: ClusterSource): Promise<Ended> => {
  const replaced =
    source &&
    jest
      .spyOn(OpenServices.prototype, 'discoverIn')
      .mockImplementation((scope) => source.discover(scope))
  // A command removes the variables that secrets come from.
  const env = { ...process.env }
  try {
    process.exitCode = undefined
    // In test mode, oclif warns about a parse error some ticks later, which would end up in the
    // next test's stderr.
    const { stdout, stderr, error } = await runCommand([...argv], await compiledCommands(), {
      testNodeEnv: 'production',
    })
    const thrown = error as (Error & { oclif?: { exit?: number } }) | undefined
    return {
      stdout,
      stderr,
      exitCode: Number(process.exitCode ?? thrown?.oclif?.exit ?? (thrown ? 1 : 0)),
    }
  } finally {
    replaced?.mockRestore()
    Object.assign(process.env, env)
    process.exitCode = undefined
  }
}

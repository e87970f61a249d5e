import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { jest } from '@jest/globals'
import { Config } from '@oclif/core'
import { runCommand } from '@oclif/test'
import { clusterSource } from '../../src/clusters/discovery/cluster-source.js'
import type { ClusterSource } from '../../src/clusters/discovery/ports.js'

const root = join(dirname(fileURLToPath(import.meta.url)), '../../..')

/** How a command ended. */
export interface Ended {
  readonly stdout: string
  readonly stderr: string
  readonly exitCode: number
}

/** The commands as they were compiled: they share their modules with the test, which those in `dist/app` do not. */
const compiledCommands = async (): Promise<Config> => {
  const config = (await Config.load({ root })) as Config
  for (const command of config.commands) {
    const { id } = command
    command.load = async () => {
      const { default: found } = await import(`../../src/commands/${id.replace(':', '/')}.js`)
      return Object.assign(found, { id })
    }
  }
  return config
}

/** Runs one command in this process, with `source` in the place of AWS. */
export const run = async (argv: readonly string[], source?: ClusterSource): Promise<Ended> => {
  const replaced = source && jest.spyOn(clusterSource, 'discover').mockImplementation((scope) => source.discover(scope))
  try {
    process.exitCode = undefined
    // in test mode oclif warns of a command line that did not parse, some ticks later and so in the next test's stderr
    const { stdout, stderr, error } = await runCommand([...argv], await compiledCommands(), {
      testNodeEnv: 'production',
    })
    const thrown = error as (Error & { oclif?: { exit?: number } }) | undefined
    return { stdout, stderr, exitCode: Number(process.exitCode ?? thrown?.oclif?.exit ?? (thrown ? 1 : 0)) }
  } finally {
    replaced?.mockRestore()
    process.exitCode = undefined
  }
}

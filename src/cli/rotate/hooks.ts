import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { showCluster } from '../../clusters/cluster.js'
import { childEnvironment } from '../../host/shell/child-environment.js'
import { isLost } from '../../host/terminal/output.js'
import type { PendingRecord } from '../../rotation/pending-record.js'
import type { HookOutcome, RotationPorts } from '../../rotation/ports.js'

type HookName = keyof RotationPorts['hooks']

/** Runs `--before-change` and `--after-change` in a shell. Their output goes to stderr unchanged. */
export const hookCommands = (
  flags: { readonly [Name in HookName]?: string | undefined },
  environment: NodeJS.ProcessEnv = process.env,
): RotationPorts['hooks'] => {
  const hook = (name: HookName) => {
    const command = flags[name]
    if (!command) return {}
    const runHook = (record: PendingRecord, outcome?: HookOutcome) =>
      run(command, { ...childEnvironment(environment), ...variablesOf(record, outcome), LOCKSTEP_HOOK: name })
    return { [name]: runHook }
  }
  return { ...hook('before-change'), ...hook('after-change') }
}

const run = async (command: string, env: NodeJS.ProcessEnv): Promise<string | null> => {
  // Writing to a closed pipe would kill the hook.
  const output = isLost(process.stderr) ? 'ignore' : process.stderr
  try {
    const child = spawn('/bin/sh', ['-c', command], { stdio: ['ignore', output, output], env })
    const [code, signal] = await once(child, 'exit')
    if (code === 0) return null
    return code === null ? `killed by ${signal}` : `exit code ${code}`
  } catch (error) {
    return (error as Error).message
  }
}

const variablesOf = ({ rotationId, users, clusters }: PendingRecord, outcome?: HookOutcome): NodeJS.ProcessEnv => {
  const [source, ...destinations] = clusters.map(showCluster)
  return {
    LOCKSTEP_ROTATION: rotationId,
    LOCKSTEP_USERS: users.join(' '),
    LOCKSTEP_SOURCE: source,
    LOCKSTEP_DESTINATIONS: destinations.join(' '),
    LOCKSTEP_OUTCOME: outcome,
  }
}

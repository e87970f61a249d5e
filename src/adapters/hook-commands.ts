import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { refusal } from '../domain/errors.js'
import type { HookFacts, HookName, Hooks } from '../domain/hooks.js'
import { childEnvironment } from './shell/child-environment.js'
import { isLost } from './terminal/output.js'

/** What is run for each hook; nothing for one without a command. */
export type HookCommands = { readonly [Name in HookName]?: string | undefined }

/** Hooks as shell commands. What they print goes to stderr unchanged: they are the operator's own programs. */
export const hookCommands = (commands: HookCommands, environment: NodeJS.ProcessEnv): Hooks => ({
  async run(hook, facts) {
    const command = commands[hook]
    if (command === undefined) return
    // A program that writes to a closed pipe would end.
    const output = isLost(process.stderr) ? 'ignore' : process.stderr
    const child = spawn('/bin/sh', ['-c', command], {
      stdio: ['ignore', output, output],
      env: { ...childEnvironment(environment), ...variablesOf(hook, facts) },
    })
    const [code, signal] = await once(child, 'exit')
    if (code === 0) return
    throw refusal('HOOK_FAILED', `the --${hook} command ended with ${code ?? signal}`, [
      `check the command: ${command}`,
    ])
  },
})

const variablesOf = (hook: HookName, { rotationId, plan, outcome }: HookFacts): Record<string, string> => ({
  LOCKSTEP_HOOK: hook,
  LOCKSTEP_ROTATION: rotationId,
  LOCKSTEP_USERS: plan.users.map((user) => user.key).join(' '),
  LOCKSTEP_SOURCE: `${plan.source.region}/${plan.source.clusterId}`,
  LOCKSTEP_DESTINATIONS: plan.destinations.map(({ region, clusterId }) => `${region}/${clusterId}`).join(' '),
  ...(outcome === undefined ? {} : { LOCKSTEP_OUTCOME: outcome }),
})

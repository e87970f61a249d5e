import { showCluster } from '../../clusters/cluster.js'
import { userName } from '../../common/hsm-user.js'
import { runShell } from '../../host/shell/run-shell.js'
import type { HookOutcome, RotationPorts } from '../../rotation/engine/ports.js'
import type { PendingRecord } from '../../rotation/record/pending-record.js'
import { hasCluster, type Scope } from '../../rotation/record/scope.js'

type HookName = keyof RotationPorts['hooks']

/**
 * Runs `--before-change` and `--after-change` in a shell. Their output goes to stderr unchanged.
 * @param freeTerminal stops the progress display, which would draw over a hook's output and prompts
 * @param scope a record may skip clusters that it doesn't have, and hooks aren't told of those
 */
export const hookCommands = (
  flags: { readonly [Name in HookName]?: string | undefined },
  freeTerminal: () => Promise<void>,
  scope?: Scope,
): RotationPorts['hooks'] => {
  const hook = (name: HookName) => {
    const command = flags[name]
    if (!command) return {}
    const runHook = async (record: PendingRecord, outcome?: HookOutcome) => {
      await freeTerminal()
      const variables = { ...variablesOf(record, outcome, scope), LOCKSTEP_HOOK: name }
      return (await runShell(command, { variables, showOutput: true, mayPrompt: true })).error
    }
    return { [name]: runHook }
  }
  return { ...hook('before-change'), ...hook('after-change') }
}

const variablesOf = (
  record: PendingRecord,
  outcome?: HookOutcome,
  scope?: Scope,
): NodeJS.ProcessEnv => {
  const { rotationId, users, alternate, clusters } = record
  const inUse = outcome?.startsWith('completed') ? alternate?.to : alternate?.from
  const [source, ...destinations] = clusters.map((cluster) =>
    scope === undefined || hasCluster(scope, cluster) ? showCluster(cluster) : '',
  )
  return {
    LOCKSTEP_ROTATION: rotationId,
    LOCKSTEP_USERS: users.join(' '),
    LOCKSTEP_USERNAME: inUse && userName(inUse),
    LOCKSTEP_SOURCE: source,
    LOCKSTEP_DESTINATIONS: destinations.filter(Boolean).join(' '),
    LOCKSTEP_OUTCOME: outcome,
  }
}

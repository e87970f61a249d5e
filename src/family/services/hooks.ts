import { searchSetting } from '../../aws/regions.js'
import { type KnownCluster, showCluster } from '../../clusters/cluster.js'
import { userName } from '../../common/hsm-user.js'
import { runShell } from '../../host/shell/run-shell.js'
import type { HookOutcome, RotationPorts } from '../../rotation/engine/ports.js'
import type { PendingRecord } from '../../rotation/record/pending-record.js'
import { hasCluster, type Scope } from '../../rotation/record/scope.js'
import type { Store } from '../../store/store.js'
import type { Host } from '../host.js'
import { secretVariablesOf } from '../members.js'
import type { Settings } from '../settings.js'

/** Runs the hooks in a shell. Their output goes to stderr unchanged. */
export const hookCommands = (
  settings: Settings,
  host: Host,
  store: Pick<Store, 'hookVariables' | 'forgetReads'>,
  scope?: Scope,
): RotationPorts['hooks'] => {
  const hidden = Object.fromEntries(secretVariablesOf(settings).map((name) => [name, undefined]))
  const show = host.onHookOutput?.bind(host)
  const output = show === undefined ? { mayPrompt: true } : { show }
  const hook =
    (name: keyof RotationPorts['hooks'], command: string) =>
    async (record: PendingRecord, on: readonly KnownCluster[], outcome?: HookOutcome) => {
      const variables = {
        ...hidden,
        ...store.hookVariables?.(),
        ...variablesOf(record, on, outcome, scope),
        LOCKSTEP_HOOK: name,
      }
      const run = () => runShell(command, { variables, showOutput: true, ...output })
      const { error } = await (host.aroundHook?.(run, name) ?? run())
      // The hook may have written the secret.
      store.forgetReads?.()
      return error
    }
  const { beforeChange, afterChange } = settings
  return {
    ...(beforeChange && { 'before-change': hook('before-change', beforeChange) }),
    ...(afterChange && { 'after-change': hook('after-change', afterChange) }),
  }
}

const variablesOf = (
  record: PendingRecord,
  affected: readonly KnownCluster[],
  outcome?: HookOutcome,
  scope?: Scope,
): NodeJS.ProcessEnv => {
  const { rotationId, users, alternate, clusters } = record
  const inUse = outcome?.startsWith('completed') ? alternate?.to : alternate?.from
  const isNamed = (cluster: KnownCluster) => scope === undefined || hasCluster(scope, cluster)
  const [source, ...destinations] = clusters.map((cluster) =>
    isNamed(cluster) ? showCluster(cluster) : '',
  )
  const regions = new Set(affected.filter(isNamed).map(({ region }) => region))
  return {
    LOCKSTEP_ROTATION: rotationId,
    LOCKSTEP_USERS: users.join(' '),
    LOCKSTEP_USERNAME: inUse && userName(inUse),
    LOCKSTEP_SOURCE: source,
    LOCKSTEP_DESTINATIONS: destinations.filter(Boolean).join(' '),
    LOCKSTEP_REGIONS: [...regions].join(','),
    LOCKSTEP_SEARCH_REGIONS: searchSetting(),
    LOCKSTEP_OUTCOME: outcome,
  }
}

import { checkFamily, type FamilyCheck } from '../../src/check/check-family.js'
import type { JournaledResult } from '../../src/cli/run-tracker.js'
import { changeView } from '../../src/cli/views/change-result.js'
import { resultNotice } from '../../src/cli/views/command-result.js'
import type { LockstepError } from '../../src/core/errors/errors.js'
import type { ClusterId, RegionName } from '../../src/core/ids.js'
import type { Credential } from '../../src/core/model/password.js'
import { followedBy, type Step } from '../../src/core/steps/step.js'
import type { FamilyContext } from '../../src/family/context/family.js'
import type { UserPasswordFlag } from '../../src/family/context/given-passwords.js'
import { FailedResult } from '../../src/family/results/command-result.js'
import type { Finding } from '../../src/family/results/findings.js'
import { PROMPT_SOURCE } from '../../src/family/settings/password-source.js'
import { syncKeys } from '../../src/key-sync/sync-keys.js'
import type { KeySyncResult, SyncedKey } from '../../src/key-sync/sync-result.js'
import type { ChangeResult, PlanSummary } from '../../src/rotation/model/change.js'
import { rotateAdmins } from '../../src/rotation/rotate-admins.js'
import { rotateIfDue } from '../../src/rotation/schedule.js'
import { skipping } from '../harness/skip.js'
import { type ChangeName, type ChangeOptions, change } from '../world/changes.js'
import type { Process } from '../world/process.js'
import { asFamilies, failBackOne, failOverOne } from '../world/recovery.js'
import type { Log } from './log.js'
import { rotateWithNeighbor, type ScenarioContext } from './neighbor.js'

/** A command with its flags. */
export interface CommandLine
  extends Pick<ChangeOptions, 'retry' | 'takeOver' | 'pauseBefore' | 'restart'> {
  /**
   * The command's short name. `job` is `rotate start --due`, `admin` is `rotate admin`, and `sync`
   * is `keys sync`.
   */
  readonly command: ChangeName | 'failback' | 'check' | 'job' | 'admin' | 'sync'
  /** The Regions and HSMs of `--skip`. For a failover, the Regions are those of `--lost`. */
  readonly skip: readonly string[]
  /** The Regions of a sync's `--to`. */
  readonly to?: readonly RegionName[]
  /** The Regions of a sync's `--from`. */
  readonly from?: readonly RegionName[]
  /** The Regions of a failover's `--start`. */
  readonly start?: readonly RegionName[]
  /** Whether a check or a failback leaves the keys out. */
  readonly noKeys?: boolean
  /** The references of a failback's `--except`. */
  readonly except?: readonly string[]
  /** The values of the `--restore` of a sync or a failback. */
  readonly restore?: readonly string[] | undefined
  /** Whether a sync or a failback knows that no person confirms its copies, as with `--yes`. */
  readonly yes?: boolean
  /** Whether a person says no when a failback asks to copy keys. */
  readonly declinesKeys?: boolean
  /** For a job with `--all`: whether another family comes before or after the scenario's. */
  readonly neighbor?: 'before' | 'after' | undefined
  /** The passwords of `--current-password`. */
  readonly current?: readonly Credential[]
  /** Whether a person types those at a prompt, and again if they're refused. */
  readonly isTyped?: boolean
  /** The passwords of `--new-password`. */
  readonly next?: readonly Credential[]
  /** Whether `--admin-password` gives a wrong password. */
  readonly wrongAdmin?: boolean
  /** The clusters that get the admin's first password, by `--admin-password CLUSTER=SOURCE`. */
  readonly restored?: readonly ClusterId[]
  readonly adminLogin?: boolean
  /** How long a person looks at the plan. If it's undefined, the command has `--yes`. */
  readonly answersAfterMs?: number | undefined
}

/** The commands that may list keys, and then write the key memory. */
export const LISTING_COMMANDS: readonly CommandLine['command'][] = [
  'check',
  'sync',
  'failover',
  'failback',
]

/** A command that has been started. */
export interface StartedCommand extends CommandLine {
  readonly line: CommandLine
  readonly process: Process<Claims | Error>
  /** Milliseconds since 1970. */
  readonly startedAt: number
  /** The plans that it has shown. */
  readonly plans: readonly PlanSummary[]
}

/** What a command has claimed at its end, which the checker compares with the HSMs. */
export interface Claims {
  /** The outcome in a few words, such as `done` or `ready`. */
  readonly summary: string
  readonly error: LockstepError | null
  /** The Regions in which it has completed a change. */
  readonly repaired: readonly string[]
  /** The Regions that a failback has brought back. */
  readonly returned?: readonly string[]
  /** The Regions that it says work. */
  readonly working: readonly string[]
  /** The Regions that a check calls ready. */
  readonly ready: readonly string[]
  /** The Regions of which it has said that an alternating user sees keys there. */
  readonly withKeys: readonly string[]
  readonly sync?: KeySyncResult
  /** The keys that a failback has found missing. */
  readonly missingKeys?: readonly SyncedKey[]
  /** The references of the keys that it says someone has deleted. */
  readonly deletedKeys?: readonly string[]
  /** The step with which its screen ends. */
  readonly next: Step | null
  /** What `--json` prints, and what `notify` sends. */
  readonly shown: unknown
}

/**
 * Runs a command line through the function that the real command calls, and returns its claims.
 * @param onPlan gets each plan that the command shows
 * @param keep gets the result of a change, as the journal does, and returns it
 */
export async function runCommand(
  context: ScenarioContext,
  family: FamilyContext,
  line: CommandLine,
  onPlan: (plan: PlanSummary) => void,
  keep: <Result extends JournaledResult>(result: Result) => Result,
): Promise<Claims> {
  const { world } = context
  const { command, retry, adminLogin, noKeys, current = [], answersAfterMs } = line
  const skip = skipping(...line.skip)
  const typed = line.isTyped ? current.map(({ password }) => password) : []
  world.typed.splice(0, Infinity, ...typed, ...typed)
  // The secret is always the family's own, so a person agrees to overwrite it. Nobody answers a job.
  family.io.askYesNo = async (question) =>
    command !== 'job' && question.includes("another family's secret")
  function flagOf({ user, password }: Credential): UserPasswordFlag {
    return { user: user.name, source: world.sourceOf(password) }
  }

  const request = {
    ...line,
    skip,
    isInteractive: answersAfterMs !== undefined,
    async confirm(shown: readonly PlanSummary[]) {
      for (const plan of shown) onPlan(plan)
      await family.clock.wait(answersAfterMs ?? 0)
      return world.confirm(shown)
    },
    currentPasswords: current.map((credential) => ({
      ...flagOf(credential),
      ...(line.isTyped && { source: PROMPT_SOURCE }),
    })),
    newPasswords: line.next?.map(flagOf),
  }
  switch (command) {
    case 'check':
      return claimsOf(
        null,
        await checkFamily(family, { skip, retry, adminLogin, ...(noKeys && { keys: false }) }),
      )
    case 'sync': {
      const { from = [], to = [], yes, restore } = line
      const confirm = () => family.clock.wait(answersAfterMs ?? 0).then(() => true)
      const families = await asFamilies(family, skip)
      const results = await syncKeys(families, { from, to, yes, restore, dryRun: false, confirm })
      const [result] = results as [KeySyncResult | FailedResult]
      const { outcome: summary, error, next } = keep(result)
      const sync =
        result instanceof FailedResult
          ? {}
          : { sync: result, deletedKeys: deletedKeysIn(result.findings) }
      return { ...claimsOf(null, null), summary, error, next, ...sync, shown: result }
    }
    case 'admin':
      return claimsOf(keep(await rotateAdmins(family, request)), null)
    case 'job': {
      const result = line.neighbor
        ? await rotateWithNeighbor(context, family, request)
        : await rotateIfDue(family, request)
      keep(result)
      if (result.reason === undefined) return claimsOf(result, null)
      return {
        ...claimsOf(null, null),
        summary: `${result.outcome}, ${result.reason}`,
        next: result.next,
        shown: [result, resultNotice(result, changeView())],
      }
    }
    case 'failback': {
      const result = await failBackOne(family, {
        ...request,
        keys: !noKeys,
        confirmKeys: () => family.clock.wait(answersAfterMs ?? 0).then(() => !line.declinesKeys),
      })
      const claims = claimsOf(keep(result).change, null, [
        'skipped',
        'pending',
        'changing',
        'behind',
      ])
      // It says nothing new of a Region that it has left alone, beyond what its check has found.
      const staged = stagedRegions(family.clock as Process)
      const repaired = claims.repaired.filter((region) => staged.includes(region))
      // What a key's owner must do first stands just above the step.
      const forKeys = result.error?.code === 'KEYS_MISSING' ? result.error.remedy : null
      return {
        ...claims,
        summary: result.outcome,
        missingKeys: result.keys,
        deletedKeys: deletedKeysIn(result.findings),
        returned: result.returned,
        next: result.next && followedBy(forKeys, result.next),
        shown: result,
        repaired,
        withKeys: claims.withKeys.filter((region) => repaired.includes(region)),
      }
    }
    case 'failover': {
      const places = { lost: skip.regions, skip: skipping(...skip.hsms) }
      const { outcome, error, regions, next } = keep(
        await failOverOne(family, { ...request, ...places }),
      )
      const done = outcome === 'done'
      const working = regions.filter(({ works, hsms }) => works || (done && hsms !== 0)).map(nameOf)
      return {
        summary: done ? 'done' : 'not done',
        error,
        working,
        withKeys: working,
        repaired: [],
        ready: [],
        next,
        shown: [regions, next],
      }
    }
    default:
      return claimsOf(keep(await change(family, command, request)), null)
  }
}

/** Formats a command line for the log, such as `rotate --skip eu-west-1 --yes`. */
export function describeCommand(line: CommandLine, log: Log): string {
  const { command, skip, current = [], pauseBefore } = line
  const words = [
    command,
    ...skip.map((word) => `--skip ${word}`),
    ...current.map(
      ({ user, password }) => `--current-password ${user.name}=${log.aliasOf(password)}`,
    ),
    line.next && '--new-password',
    line.from && `--from ${line.from}`,
    line.start?.[0] && `--start ${line.start}`,
    describeKeyFlags(line),
    line.to?.[0] && `--to ${line.to}`,
    line.neighbor && `--all (another family comes ${line.neighbor})`,
    pauseBefore && `--pause-before ${pauseBefore}`,
    line.restart && '--restart',
    line.retry && '--retry',
    line.takeOver && '--take-over',
    line.adminLogin && '--admin-login',
    line.restored?.map((clusterId) => `--admin-password ${clusterId}=FIRST`).join(' '),
    line.wrongAdmin && '--admin-password WRONG',
    line.answersAfterMs === undefined && command !== 'check' && '--yes',
  ]
  return words.filter(Boolean).join(' ')
}

function describeKeyFlags({ noKeys, except, restore, yes, declinesKeys }: CommandLine): string {
  const words = [
    noKeys && '--no-keys',
    except?.[0] && `--except ${except}`,
    restore?.[0] && `--restore ${restore}`,
    yes && '(nobody confirms the copies)',
    declinesKeys && '(the person declines to copy keys)',
  ]
  return words.filter(Boolean).join(' ')
}

/**
 * Returns the claims that the result of a change or a check makes.
 * @param untouchedStates the states of the Regions that a partial change may leave alone
 */
function claimsOf(
  change: ChangeResult | null,
  check: FamilyCheck | null,
  untouchedStates = ['skipped', 'lost'],
): Claims {
  const hasEnded = change?.outcome === 'done' || change?.outcome === 'partial'
  const changed = hasEnded ? change.status.regions : []
  const repaired = changed
    .filter(({ state }) => change?.outcome === 'done' || !untouchedStates.includes(state))
    .map(nameOf)
  const checked = check?.regions ?? []
  const findings = check?.findings.filter(({ severity }) => severity !== 'note') ?? []
  const words = [change?.outcome, check?.state, ...findings.map(({ code }) => code)]
  return {
    summary: words.filter(Boolean).join(', '),
    error: change?.error ?? null,
    repaired,
    // A missed rotation of the inactive user says nothing about keys, so it excuses none.
    withKeys: change?.findings.every(({ code }) => code === 'BEHIND') ? repaired : [],
    // If a check follows a change, the screen shows only what the check has found.
    working: check ? checked.filter(({ works }) => works).map(nameOf) : (change?.working ?? []),
    ready: checked.filter(({ state }) => state === 'ready').map(nameOf),
    deletedKeys: deletedKeysIn(findings),
    next: (check ?? change)?.next ?? null,
    shown: [check, change, change && resultNotice(change, changeView())],
  }
}

function deletedKeysIn(findings: readonly Finding[]): string[] {
  const messages = findings.flatMap(({ code, message }) => (code === 'KEYS_DELETED' ? message : []))
  return JSON.stringify(messages).match(/0x[\da-f]{16}/g) ?? []
}

function stagedRegions({ events }: Process): string[] {
  return events.flatMap((event) => (event.type === 'stage-started' ? event.regions : []))
}

function nameOf({ region }: { readonly region: string }): string {
  return region
}

import type { Aws } from '../../aws/aws.js'
import { LockstepError, Message, Quotation } from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import type { Clock } from '../../core/io/clock.js'
import type { Io } from '../../core/io/io.js'
import { formatUser, type HsmUserRef } from '../../core/model/hsm-user.js'
import { hasControllingTerminal, type ShellOptions, type ShellResult } from '../../core/os/shell.js'
import { firstLine, formatDuration } from '../../core/text/format.js'
import { type FamilySettings, type HookName, scopeOf } from '../settings/settings.js'

/** The change for which a hook runs. The hook learns of it from its `LOCKSTEP_` variables. */
export interface HookScope {
  readonly region: RegionName
  readonly users: readonly HsmUserRef[]
  readonly generation: string
  /** Whether a scheduler has started the run, so that no person watches it even in a terminal. */
  readonly isJob: boolean
}

/** The error for a hook that has run, and has failed or was terminated. */
export class HookFailure extends LockstepError {
  constructor(
    headline: string,
    readonly tookMs: number,
    readonly hasTimedOut: boolean,
  ) {
    const remedy = 'Its output may say why. Fix that first, since the hook will run again.'
    super('HOOK_FAILED', headline, remedy)
  }
}

/** The parts of a `FamilyContext` that its hooks need. */
interface HookDependencies {
  readonly settings: FamilySettings
  readonly io: Io
  readonly aws: Aws
  readonly clock: Clock
  runCommand(command: string, options: ShellOptions): Promise<ShellResult>
}

/** Runs a family's hooks: the commands in lockstep.yaml that stop and start its applications. */
export class FamilyHooks {
  constructor(private readonly family: HookDependencies) {}

  /**
   * Runs a hook for one Region if the settings have it. The hook acts in that Region's account. In
   * a job or without a terminal, it's terminated after `hook-timeout`. A signal terminates only
   * `before-change`.
   * @throws {LockstepError} a `HookFailure`, or one of the `AWS_` codes
   */
  async run(name: HookName, { region, users, generation, isJob }: HookScope): Promise<void> {
    const command = this.family.settings.hooks[name]
    if (command === undefined) return
    const variables = {
      ...(await this.family.aws.variablesForHook(scopeOf(this.family.settings, region))),
      LOCKSTEP_REGION: region,
      AWS_REGION: region,
      // Version 1 of the AWS CLI and boto3 read only this one.
      AWS_DEFAULT_REGION: region,
      LOCKSTEP_USERS: users.map(formatUser).join(' '),
      LOCKSTEP_GENERATION: generation,
    }
    await this.family.io.flush?.()
    const { hookTimeoutMs } = this.family.settings
    const mayAskPerson = !isJob && hasControllingTerminal()
    const timeout = mayAskPerson ? null : AbortSignal.timeout(hookTimeoutMs)
    const interrupt = name === 'before-change' ? this.family.io.signal : null
    const startedAt = this.family.clock.now()
    const { error } = await this.family.runCommand(command, {
      variables,
      output: 'both',
      onOutput: (text) => this.family.io.showHookOutput?.(text),
      signal: AbortSignal.any([timeout, interrupt].filter((signal) => signal !== null)),
      // The children of `after-change` may be the applications that it has started.
      endsChildren: name === 'before-change',
      hasOwnGroup: !mayAskPerson && name === 'before-change',
    })
    if (error === null) return
    const hasTimedOut = timeout?.aborted ?? false
    const problem = hasTimedOut
      ? `exceeded its hook-timeout of ${formatDuration(hookTimeoutMs)}`
      : error
    throw new HookFailure(
      `the hook ${name} ${problem} in ${region}`,
      this.family.clock.now() - startedAt,
      hasTimedOut,
    )
  }

  /**
   * Checks that Bash can parse the hooks, without running them. Otherwise a typo in `after-change`
   * would show only once applications are stopped.
   * @throws {LockstepError} `SETTINGS_INVALID`
   */
  async requireValidSyntax(): Promise<void> {
    for (const [name, command] of Object.entries(this.family.settings.hooks)) {
      if (command === undefined) continue
      const { error, output } = await this.family.runCommand(command, {
        onlyParse: true,
        output: 'stderr',
      })
      if (error === null) continue
      // Bash's further lines quote the hook, and its first line may quote a word of it. Either may
      // be a password that lockstep hasn't read yet.
      const bashMessage = firstLine(output.toString()).replace(/`.{7,}/, '...')
      const reason = bashMessage === '' ? error : new Quotation(bashMessage)
      throw new LockstepError(
        'SETTINGS_INVALID',
        new Message(`Bash can't read the hook ${name}`, reason),
      )
    }
  }
}

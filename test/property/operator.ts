import type { FamilyCheck } from '../../src/check/verdict.js'
import { advise, errorOf } from '../../src/cli/advice/advise.js'
import { wordFinding } from '../../src/cli/check/words.js'
import { recoveryDocument } from '../../src/cli/dr/document.js'
import type { ErrorReport } from '../../src/cli/error-report.js'
import { explainNotDue } from '../../src/cli/views/not-due.js'
import type { Summary } from '../../src/rotation/history/summary.js'
import { commandNamed, lineOf } from '../helpers/command-line.js'
import { FAMILY, familyOf, isRecovery } from '../world/command.js'
import type { Hsm } from '../world/fleet.js'
import type { Process } from '../world/process.js'
import type { World } from '../world/world.js'
import { hasOnlyRead, hasSlept } from './calls.js'
import type { Rotation } from './rotations.js'

/** What the simulated operator reads. */
export interface Advice {
  readonly code: string
  /** Those that the world can run. */
  readonly commands: readonly string[]
  /** The sentences before all commands. */
  readonly text?: string
}

const PRINTED = new RegExp(
  `(?:^|; )lockstep (?:rotate |dr )?(failover|failback|check|start|repair|resume|rollback|status) ${FAMILY}(.*)$`,
)

const adviceOf = (summary: Summary, command: string, flags: readonly string[]): Advice | null => {
  const advice = advise(summary, lineOf(commandNamed(command), flags, FAMILY))
  return advice && runnable(advice)
}

/** Keeps the commands that the world can run. */
export const runnable = (advice: Pick<ErrorReport, 'code' | 'next'>): Advice => {
  const commands = advice.next.flatMap(
    ({ command }) =>
      PRINTED.exec(command ?? '')
        ?.slice(1)
        .join('') ?? [],
  )
  for (const command of commands.filter(isRecovery)) requireFlags(command)
  return { code: advice.code, commands, text: advice.next.map(({ text }) => text).join('\n') }
}

/** The world would take any flag. */
const requireFlags = (commandLine: string): void => {
  const [verb = '', ...words] = commandLine.split(' ')
  const { command, flags, flagsOf } = lineOf(commandNamed(verb), words)
  const unknown = flags.find(({ name }) => !(name in flagsOf(command)))
  if (unknown) throw new Error(`the advice gives ${command} the unknown flag --${unknown.name}`)
}

/** The advice of the worst finding. */
export const adviceOfCheck = ({ world, commandLine }: Process, check: FamilyCheck): Advice => {
  const line = lineOf('check', commandLine.split(' ').slice(1), FAMILY)
  // That one only points to the open rotation, which has a finding of its own.
  const worst = check.findings.find((one) => !(one.code === 'SECRET_CHANGED' && one.isRotating))
  if (worst === undefined) return { code: 'no finding', commands: [] }
  return runnable(wordFinding(worst, { line, settings: familyOf(world) }))
}

/** The error of a failover or a failback that has ended. */
export const errorOfRecovery = ({
  world,
  commandLine,
  refusal,
  recovery,
}: Process): ErrorReport | null => {
  const [command = '', ...flags] = commandLine.split(' ')
  const line = lineOf(commandNamed(command), flags, FAMILY)
  if (refusal !== null) return errorOf(refusal.problem, line)
  return recovery && recoveryDocument(recovery, { line, settings: familyOf(world) }).error
}

/** Its advice. One that hasn't ended is simply run again. */
export const adviceOfRecovery = (process: Process): Advice | null => {
  if (process.state !== 'ended') return { code: 'RUNNING', commands: [process.commandLine] }
  const error = errorOfRecovery(process)
  return error && runnable(error)
}

/** The advice of a command. If it printed none, or points to `status`, the advice of `status`. */
export const readAdvice = async (process: Process): Promise<Advice | null> => {
  const { world, machine, commandLine } = process
  const [command = '', ...flags] = commandLine.split(' ')
  if (hasOnlyRead(process) && world.record === null) {
    const problem = (process.notDue ?? process.refusal)?.problem
    return problem
      ? runnable(explainerOf(process)(problem, lineOf(commandNamed(command), flags, FAMILY)))
      : null
  }
  const isOutdated = world.record !== null && hasSlept(process) && reportsOnThePast(process)
  if (process.state === 'ended' && !hasOnlyRead(process) && !isOutdated) {
    const advice = adviceOf(process.summary, command, flags)
    if (!advice?.commands[0]?.startsWith('status')) {
      return (
        advice && {
          ...advice,
          commands: advice.commands.filter((next) => !next.startsWith('status')),
        }
      )
    }
  }
  const hasBegun = world.record !== null || process.rotationId === world.rotationId
  if (!hasBegun || world.rotationId === null)
    return { code: 'NO_ROTATION', commands: [commandLine] }
  const status = await machine.status()
  return status.outcome === 'running'
    ? { code: 'RUNNING', commands: ['resume'] }
    : adviceOf(status, 'status', flags)
}

/** A process that slept may report on an earlier rotation, or on a switch that is open again. */
const reportsOnThePast = ({ world, rotationId, pid, outcome }: Process): boolean =>
  rotationId !== world.rotationId || (outcome === 'completed' && world.record?.owner.pid !== pid)

/** With the default `--lockout-limit`. */
const MAX_FAILED_LOGINS = 3

/** The codes whose advice is to stop an application. */
export const STOP_APPLICATION = ['USER_LOGGED_IN', 'CHANGE_FAILED']

/**
 * Without faults, a rollback gets past an application on a cluster that has the old password.
 * Returns a violation.
 */
export const needlessStop = (process: Process, rotation: Rotation | undefined): string | null => {
  const [problem] =
    process.state === 'ended' && process.commandLine.startsWith('rollback')
      ? process.summary.problems
      : []
  if (
    !problem ||
    !STOP_APPLICATION.includes(problem.code) ||
    !('where' in problem && 'user' in problem)
  )
    return null
  const user = problem.user.slice(3)
  const isRight = (hsmId: string) => {
    const account = process.world.hsm(hsmId).accounts.get(user)
    return (
      account !== undefined &&
      account.password === rotation?.old.get(user) &&
      account.failures === 0
    )
  }
  const { cluster } = process.world.hsm(problem.where.hsmIds[0] ?? '')
  const hsmIds =
    process.world.utility === 'cmu' ? problem.where.hsmIds : cluster.hsms.map(({ id }) => id)
  // Only a login could show it, and after that many failed ones lockstep doesn't risk another.
  const refused = process.world.processes
    .flatMap(({ calls }) => calls)
    .filter(
      (call) => call.name === 'login' && call.user === user && call.result === 'login-refused',
    )
    .filter(({ target }) => target?.clusterId === cluster.id)
  if (refused.length >= MAX_FAILED_LOGINS) return null
  return hsmIds.every(isRight) ? 'a rollback stops an application that has the old password' : null
}

/** Makes the manual fix that the advice asks for. */
export const fixByHand = (world: World, { code, commands, text = '' }: Advice): void => {
  const mustCreate = code === 'USER_NOT_FOUND' || text.includes('Create it there, then')
  const mustUnlock = code === 'USER_LOCKED' && commands[0]?.includes('--retry') === true
  const [, setOn] = /set it on (\S+) with AWS's utility/.exec(text) ?? []
  if (text.includes('Start a cold cluster')) world.clusters.find(({ isCold }) => isCold)?.start()
  FIXES[code]?.(world)
  for (const hsm of world.hsms) {
    if (STOP_APPLICATION.includes(code)) hsm.logins.delete('application')
    if (mustUnlock) unlockUsers(hsm)
    if (mustCreate || hsm.cluster.id === setOn) createMissingUsers(hsm)
    if (hsm.cluster.id === setOn) hsm.setByHand('by-hand')
  }
}

const unlockUsers = ({ accounts }: Hsm): void => {
  for (const account of accounts.values()) account.failures = 0
}

/** A user that was created again has no MFA. */
const registerMfa = ({ hsms, mfaSigners }: World): void => {
  for (const [user, account] of hsms.flatMap(({ accounts }) => [...accounts]))
    account.mfa = mfaSigners.includes(user)
}

const shareKeys = ({ clusters, users }: World): void => {
  for (const { keys } of clusters) for (const key of keys.keys()) keys.set(key, users)
}

const FIXES: Readonly<Record<string, (world: World) => void>> = {
  KEYS_NOT_SHARED: shareKeys,
  USER_DIFFERS: registerMfa,
}

const createMissingUsers = (hsm: Hsm): void => {
  for (const [user, account] of hsm.cluster.backup) {
    if (hsm.accounts.has(user)) continue
    const taken = [...hsm.accounts.values()].map(({ id }) => id)
    const id = taken.includes(account.id) ? Math.max(...taken) + 1 : account.id
    hsm.accounts.set(user, { ...account, id, password: 'by-hand' })
  }
}

/**
 * Each time that a code comes back, the operator tries the next of its commands.
 * @param tried how often each code was seen; this call counts too
 */
export const nextChoice = (
  tried: Map<string, number>,
  code: string,
  choices: readonly string[],
): string | undefined => {
  const times = tried.get(code) ?? 0
  tried.set(code, times + 1)
  return choices[times % choices.length]
}

const explainerOf = ({ notDue }: Process) => (notDue ? explainNotDue : errorOf)

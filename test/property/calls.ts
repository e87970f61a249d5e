import { isJob, isStart } from '../world/command.js'
import type { Hsm } from '../world/fleet.js'
import { type Call, HSM_WRITES, type Process } from '../world/process.js'

export const isWrite = ({ name }: Call): boolean => (HSM_WRITES as readonly string[]).includes(name)

/**
 * Whether it has ended without a rotation: a job after reading the store, a rollback that couldn't
 * open a switch again, or a start that couldn't remove the last record.
 */
export const hasOnlyRead = (process: Process): boolean => {
  const { commandLine, notDue, refusal, world } = process
  if (refusal?.code === 'REGION_LOST') return true
  const switchesBack = world.alternates && commandLine.startsWith('rollback')
  const hadFault = process.calls.some(({ fault }) => fault !== undefined)
  const makesWay = process.foundLeftover && isStart(commandLine) && hadFault
  return (isJob(commandLine) || switchesBack || makesWay) && (notDue !== null || refusal !== null)
}

/** The command arrives after its process has stopped waiting for it. */
export const isLate = ({ fault }: Call): boolean =>
  fault === 'late' || fault === 'kill-late' || fault === 'given-up'

/** Whether a login of this process has succeeded with this password on this HSM. */
export const wasAccepted = (
  { calls }: Process,
  hsm: Hsm,
  user: string,
  password: unknown,
): boolean =>
  calls.some(
    (call) =>
      call.name === 'login' &&
      call.result === 'done' &&
      call.user === user &&
      call.password === password &&
      call.target?.hsms.some(({ hsmId }) => hsmId === hsm.id),
  )

/**
 * A process can be frozen between reading AWS's list and sending a command, and can't know what
 * changed meanwhile.
 */
export const hasSlept = ({ calls }: Process): boolean =>
  calls.some(({ fault }) => fault === 'sleep')

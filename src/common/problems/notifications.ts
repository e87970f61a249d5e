import type { AwsFailure } from './aws-failure.js'

/** Why a receiver didn't get a message. It never stops a rotation. */
export type DeliveryProblem = { code: 'NOTIFY_FAILED' } & (
  | { reason: 'command'; ending: string }
  | { reason: 'status'; status: number }
  | { reason: 'no-topic' }
  | { reason: 'request'; failure: AwsFailure }
)

/** The notices of notifications. `receiver` is its name, which has no secret. */
export type NotificationsNotice<Problem> =
  | { code: 'RECEIVER_SKIPPED'; receiver: string; problem: Problem }
  | { code: 'RECEIVER_FAILING'; receiver: string; problem: Problem; isFinal: boolean }
  /** `problem` is the last one, or null if the receiver was only too slow. */
  | {
      code: 'NOTIFICATIONS_LOST'
      receiver: string
      events: readonly string[]
      problem: Problem | null
    }

import { EXIT } from '../errors.js'
import type { RotationDocument } from '../rotation/outcome.js'
import type { Standing } from '../rotation/picture/follower.js'
import type { RunEvent } from '../rotation/picture/run-event.js'
import type { ApprovalNeeded, Notification, NotifiedEvent } from './notification.js'
import { textOf } from './words.js'

type EventOf<Name extends RunEvent['event']> = Extract<RunEvent, { event: Name }>

/** Commands that begin work on HSMs, and what that is called. The others have their say at the end alone. */
const BEGINNINGS: Readonly<Record<string, NotifiedEvent>> = {
  'rotate start': 'started',
  'users repair': 'started',
  'rotate resume': 'resumed',
  'rotate rollback': 'rollback-started',
}

/** Whoever says no knows it. */
const OWN_DECISIONS: readonly string[] = ['DECLINED', 'INTERRUPTED']

/** What one message is about, beside what all have. */
interface Told extends Partial<Pick<Notification, 'rotationId' | 'error' | 'approval'>> {
  readonly stands: RotationDocument | null
  /** For `debt-paid`: what was, by another rotation. */
  readonly paid?: readonly string[]
}

/** Whether a command ended without what it was asked for, and neither by a slip in its flags nor because somebody said no. */
export const hasFailed = ({ exitCode, error }: Pick<EventOf<'ended'>, 'exitCode' | 'error'>): boolean =>
  exitCode === EXIT.unexpected ||
  ((exitCode === EXIT.refused || exitCode === EXIT.locked) && !OWN_DECISIONS.includes(error?.code ?? ''))

/** Chooses what of a run is worth a message to people who do not watch it. */
export class RunNews {
  readonly #family: string | null
  readonly #newId: () => string
  #begun: EventOf<'started'> | null = null
  /** Whether work on HSMs has begun. */
  #isAtWork = false
  /** Whether it was through before, but for debts. */
  #isOwing = false

  /** @param family name of the family that the command was given; the rotation may know it where there is none */
  constructor(family: string | null, newId: () => string) {
    this.#family = family
    this.#newId = newId
  }

  /** @returns null where it is worth none */
  take(event: RunEvent, standing: Standing): Notification | null {
    switch (event.event) {
      case 'started':
        this.#begun = event
        return null
      case 'planned': {
        const beginning = BEGINNINGS[this.#begun?.command ?? '']
        if (beginning === undefined) return null
        const stands = standing()
        this.#isAtWork = true
        this.#isOwing = stands?.outcome === 'completed-with-debt'
        return this.#tell(beginning, event, { stands })
      }
      case 'approval-needed':
        return this.#tell('approval-needed', event, { stands: standing(), approval: approvalOf(event) })
      case 'debt-paid': {
        const { debtOf: rotationId, paid } = event
        const stands = standing()
        return this.#tell('debt-paid', event, {
          stands: stands?.rotationId === rotationId ? stands : null,
          rotationId,
          paid,
        })
      }
      case 'ended':
        return this.#end(event, standing())
      default:
        return null
    }
  }

  #end(event: EventOf<'ended'>, stands: RotationDocument | null): Notification | null {
    const { exitCode, error } = event
    const told = { stands, error }
    if (hasFailed(event)) return this.#tell('failed', event, told)
    switch (exitCode) {
      case EXIT.paused:
        return this.#tell('paused', event, told)
      case EXIT.done:
      case EXIT.differences: {
        if (!this.#isAtWork || stands === null) return null
        const isPaid = this.#isOwing && stands.outcome === 'completed'
        return this.#tell(isPaid ? 'debt-paid' : stands.outcome, event, told)
      }
      default:
        return null
    }
  }

  #tell(name: NotifiedEvent, { event, at, rotationId }: RunEvent, told: Told): Notification {
    const { stands, error = null, approval = null, paid = [] } = told
    const { command = '', operator = { user: '', host: '' } } = this.#begun ?? {}
    const head = { id: this.#newId(), event: name, at }
    const rest = {
      family: this.#family ?? stands?.family ?? null,
      rotationId: told.rotationId ?? stands?.rotationId ?? rotationId,
      command,
      operator: { user: operator.user, host: operator.host },
      outcome: event === 'ended' ? (stands?.outcome ?? null) : null,
      stage: stands?.stage ?? null,
      users: stands?.users ?? [],
      coverage: stands?.coverage ?? [],
      debts: stands?.debts ?? [],
      error,
      approval,
    }
    return { ...head, text: textOf({ ...head, ...rest }, stands, paid), ...rest }
  }
}

const approvalOf = (event: EventOf<'approval-needed'>): ApprovalNeeded => {
  const { packet, request, region, clusterId, hsmIds, approvers, needed, places, expiresAt } = event
  return { packet, request, region, clusterId, hsmIds, approvers, needed, places, expiresAt }
}

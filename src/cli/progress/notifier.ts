import { randomUUID } from 'node:crypto'
import { hostname } from 'node:os'
import { formatUsers } from '../../common/hsm-user.js'
import { hideCommand } from '../../common/text.js'
import type { Notification } from '../../notifications/receiver.js'
import type { RotationState } from '../../rotation/history/state.js'
import { summarize } from '../../rotation/history/summary.js'
import type { Entry } from '../../rotation/journal/events.js'
import { documentOf, type RotationDocument } from '../advice/advise.js'
import { forOthers } from '../advice/for-others.js'
import type { CommandLine } from '../command-line.js'
import type { ErrorReport } from '../error-report.js'
import { EXIT } from '../exit-codes.js'
import { describeRequest } from '../views/events.js'
import { headlineOfRotation } from '../views/rotation.js'

/** What a command prints with `--json`. */
export type FinalDocument = RotationDocument | { readonly error: ErrorReport }

/** What the JSON of every command has. */
export type AnyDocument = { readonly error: ErrorReport | null }

const BEGINNINGS = {
  start: ['started', 'Started the rotation'],
  repair: ['started', 'Started the repair'],
  resume: ['resumed', 'Resumed the rotation'],
  rollback: ['rollback-started', 'Started the rollback'],
} as const

const REPAIR_BEGINNINGS = {
  ...BEGINNINGS,
  resume: ['resumed', 'Resumed the repair'],
  rollback: ['rollback-started', 'Began to cancel the repair'],
} as const

const WITHOUT_ROTATION = { hsmUsers: null, rotationId: null, outcome: null, family: null }

/** What kind of run sends the notifications. */
export interface Sender {
  /** `--due`: no operator watches it. */
  readonly isDue: boolean
  readonly isSimulator: boolean
}

/** Turns the start, the signing requests and the end of a run into notifications. */
export class Notifier {
  #ownsRecord = false
  #ranBeforeChange = false
  #isSimulator: boolean

  constructor(
    private readonly line: CommandLine,
    private readonly send: (notification: Notification) => void,
    private readonly sender: Sender,
  ) {
    this.#isSimulator = sender.isSimulator
  }

  onEvent({ event }: Entry, state: RotationState): void {
    const document = () => forOthers(documentOf(summarize(state, true), this.line))
    if (event.type === 'run') {
      // The flags don't show the profiles that a rotation began with.
      this.#isSimulator ||= event.invocation.locations.clusters.some(
        ({ isSimulator }) => isSimulator,
      )
      this.#ownsRecord = false
    }
    if (event.type === 'record' && !this.#ownsRecord) {
      this.#ownsRecord = true
      const beginnings = state.record.repair ? REPAIR_BEGINNINGS : BEGINNINGS
      const [beginning, what] = beginnings[state.runs.at(-1)?.command ?? 'start']
      this.#notify(beginning, `${what} of ${formatUsers(state.record.users)}`, document())
    }
    if (event.type === 'hook' && event.hook === 'before-change') this.#ranBeforeChange = true
    if (event.type === 'signing-requested' && event.folders.length > 0) {
      // The code must reach the signers another way, or they can't use it to verify the request.
      const { type: _type, code: _code, ...signingRequest } = event
      this.#notify('approval-needed', describeRequest(event), document(), { signingRequest })
    }
  }

  end(original: FinalDocument, exitCode: number): void {
    const document = forOthers(original)
    const outcome = outcomeOf(document, exitCode)
    const hasEnded = outcome === 'completed' || outcome === 'rolled-back'
    if (hasEnded && !this.#ownsRecord) return
    if (isKnownToOperator(document.error, exitCode) && !this.sender.isDue) return

    const { error } = document
    const problem = error?.message.split('\n')[0]
    const hasIssues = exitCode === EXIT.issues && hasEnded
    const isDown = outcome === 'paused' && this.#ranBeforeChange
    const next = error?.next.find(({ command }) => command !== null)
    const sentences = [
      'outcome' in document ? headlineOfRotation(document) : `Error: ${problem}`,
      hasIssues && `With issues: ${problem}`,
      isDown && 'Applications that --before-change stopped are still down',
      next && `${next.text}: ${next.command}`,
    ]
    const event = hasIssues ? `${outcome}-with-issues` : outcome
    this.#notify(event, sentences.filter(Boolean).join('. '), document, { exitCode })
  }

  endAs(event: string, text: string, document: AnyDocument, exitCode: number): void {
    this.#notify(event, hideCommand(text), forOthers(document), { exitCode })
  }

  #notify(event: string, text: string, document: AnyDocument, more: object = {}): void {
    // With many users, `hsmUsers` is larger than an SNS message may be.
    const { hsmUsers: _hsmUsers, ...facts } = { ...WITHOUT_ROTATION, ...document }
    const family = this.line.family ?? facts.family
    const host = hostname()
    const heading = {
      id: randomUUID(),
      event,
      at: new Date().toISOString(),
      host,
      simulator: this.#isSimulator,
    }
    const program = this.#isSimulator ? 'SIMULATOR lockstep' : 'lockstep'
    const sender = `${program}${family === null ? '' : ` ${family}`} on ${host}`
    this.send({ ...heading, text: `${sender}: ${text}`, ...facts, family, ...more })
  }
}

const outcomeOf = (document: FinalDocument, exitCode: number): string => {
  if ('outcome' in document && document.outcome !== 'refused') return document.outcome
  if (exitCode === EXIT.issues) return 'needs-attention'
  return exitCode === EXIT.unexpected && !('outcome' in document) ? 'failed' : 'refused'
}

/** Whether the person who typed the command has caused this ending. */
const isKnownToOperator = (error: ErrorReport | null, exitCode: number): boolean => {
  // A secret that can't be fetched exits with 2 as well, but it can happen to a job that used to
  // work.
  const isMistyped = exitCode === EXIT.usage && !error?.code.startsWith('SECRET_')
  return isMistyped || exitCode === EXIT.interrupted || error?.code === 'DECLINED'
}

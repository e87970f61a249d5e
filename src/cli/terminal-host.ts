import { showCluster } from '../clusters/cluster.js'
import { LockstepError } from '../common/errors.js'
import type { SecretPurpose } from '../common/problems/secrets.js'
import type { Silence } from '../common/silence.js'
import type { Host, HostEvent, Question } from '../family/host.js'
import { nounOf } from '../rotation/record/alternate.js'
import type { PendingRecord } from '../rotation/record/pending-record.js'
import { changingClusters } from '../rotation/record/scope.js'
import { adviseFailover } from './advice/silence.js'
import { formatNotice, messageOf } from './catalog/catalog.js'
import { formatPurpose } from './catalog/secrets.js'
import type { NextStep } from './error-report.js'
import type { Output } from './output.js'
import { onNewSilences } from './silence-notes.js'
import { askHidden, confirm, hasTerminal } from './terminal/question.js'
import { noticeOf } from './views/events.js'
import { renderSilences } from './views/silence.js'
import { renderSyncPlan } from './views/users.js'

/** Where the host prints, and how it gets the terminal for a question. */
type Screen = Pick<Output, 'line' | 'verbose' | 'env' | 'note' | 'transcript'> & {
  readonly suspend?: <T>(work: () => Promise<T>) => Promise<T>
  /** Is called before silences are announced, and returns what you can do instead of waiting. */
  readonly onSilences?: (silences: readonly Silence[]) => NextStep | null
}

/**
 * The library's host for a person at a terminal, or for a script: then it has no one to ask.
 * @param own the caller's part: its `emit` gets each event before it's printed
 */
export const terminalHost = (screen: Screen, own: Pick<Host, 'emit' | 'signal'> = {}): Host => {
  const { suspend = (work) => work() } = screen
  const announceNew = onNewSilences((silences) =>
    screen.note(
      renderSilences(
        silences,
        screen.onSilences?.(silences) ?? adviseFailover(silences, screen.line),
      ),
    ),
  )
  return {
    ...own,
    env: screen.env,
    transcript: screen.transcript,
    describe: messageOf,
    emit: (event) => {
      own.emit?.(event)
      const text = textOf(event, screen)
      if (text !== null) screen.note(text)
      if (event.type === 'silence') announceNew(event.silences)
    },
    ...(hasTerminal() && {
      confirm: (question) => {
        if (question.about === 'scope') screen.note(renderScope(question.record))
        return suspend(() => confirm(wordsOf(question)))
      },
      askSecret: (purpose) => suspend(() => askSecret(purpose)),
    }),
  }
}

const textOf = (event: HostEvent, { line, verbose }: Screen): string | null => {
  switch (event.type) {
    case 'notice':
      return formatNotice(event.notice, line)
    case 'signing':
      return noticeOf(event.entry.at, event.entry.event)
    case 'sync-plan':
      return renderSyncPlan(event.plan, event.accounts, verbose).join('\n')
    default:
      return null
  }
}

const renderScope = (record: PendingRecord): string =>
  [
    `No family says what ${nounOf(record)} ${record.rotationId} may change. The store says:`,
    `  Users     ${record.users.join(', ')}`,
    `  Clusters  ${changingClusters(record).map(showCluster).join(', ')}`,
  ].join('\n')

const NO_ROLLBACK = "You won't be able to roll back. Continue?"

const wordsOf = (question: Question): string => {
  switch (question.about) {
    case 'start':
      if (question.plan.repair) return 'Repair?'
      return question.plan.rollback.possible === false ? NO_ROLLBACK : 'Change the password?'
    case 'recovery':
      return question.plan.action === 'failover' ? 'Fail over?' : 'Fail back?'
    case 'sync':
      return NO_ROLLBACK
    case 'takeover':
      return 'Take over, and stop it from changing anything more?'
    case 'scope':
      return 'Change the passwords of these users on these clusters?'
    case 'unlock': {
      const { holder, clusterId } = question
      const who = holder
        ? `process ${holder.pid} on ${holder.host}`
        : `every rotation of ${clusterId}`
      return `Has ${who} stopped? If it still runs, two rotations could change the same HSMs.`
    }
  }
}

const ATTEMPTS = 3

/** A new secret is entered twice, because nothing else would catch a typo. */
const askSecret = async (purpose: SecretPurpose): Promise<string> => {
  const what = formatPurpose(purpose)
  const question = `${what.charAt(0).toUpperCase()}${what.slice(1)}:`
  const isNew = purpose.kind === 'new-password' || ('isNew' in purpose && purpose.isNew)
  for (let attempt = 1; attempt <= ATTEMPTS; attempt += 1) {
    const answer = await askHidden(attempt === 1 ? question : `They don't match. ${question}`)
    if (!isNew || answer === (await askHidden('Once more:'))) return answer
  }
  throw new LockstepError({ code: 'PASSWORDS_DIFFER', purpose })
}

import type { DeliveryProblem, NotificationsNotice } from '../../common/problems/notifications.js'
import type { Problem } from '../../common/problems/problem.js'
import { refusalBehind } from '../../common/recorded-problems.js'
import { renderNext, resolveAdvice } from '../error-report.js'
import { wordsOfFailure } from './aws-failures.js'
import { adviceOnRefusal } from './refusals.js'
import { type Notices, type Rows, refused } from './row.js'

export const NOTIFICATIONS_ROWS: Rows<DeliveryProblem> = {
  NOTIFY_FAILED: refused("A receiver can't be notified, which never stops a rotation", {
    command: ({ ending }) => [`the command ${ending}`],
    status: ({ status }) => [`it answered HTTP ${status}`],
    'no-topic': () => ['the topic does not exist'],
    request: ({ failure }) => wordsOfFailure(failure),
  }),
}

export const NOTIFICATIONS_NOTICES: Notices<NotificationsNotice<Problem>> = {
  RECEIVER_SKIPPED: ({ receiver, problem }, _, nested) =>
    `Can't notify ${receiver}: ${nested(problem)[0]}`,
  RECEIVER_FAILING: ({ receiver, problem, isFinal }, _, nested) => {
    const next = isFinal ? 'The run continues.' : 'The run continues, and retries.'
    const cures = renderNext(resolveAdvice(adviceOnRefusal(refusalBehind(problem))))
    return [`Can't notify ${receiver}: ${nested(problem)[0]}. ${next}`, ...cures].join('\n')
  },
  NOTIFICATIONS_LOST: ({ receiver, events, problem }, _, nested) => {
    const reason = problem === null ? 'no time was left' : nested(problem)[0]
    return `${receiver} didn't confirm these notifications: ${events.join(', ')} (${reason})`
  },
}

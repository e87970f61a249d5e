import { ApiFailure } from '../aws/failure.js'
import type { Advice } from '../common/errors.js'
import { OperatorError } from '../common/errors.js'

/** One result of a check. */
export interface Finding {
  /** `skipped`: it couldn't be checked, or there is nothing to check. */
  readonly status: 'ok' | 'warning' | 'failure' | 'skipped'
  /** What was checked: a program, a file, a cluster. */
  readonly subject: string
  readonly message: string
  readonly next: readonly Advice[]
  /** The error that a rotation would stop with, if it's known. */
  readonly code?: string
}

const finding =
  (status: Finding['status']) =>
  (subject: string, message: string, ...next: readonly Advice[]): Finding => ({
    status,
    subject,
    message,
    next,
  })

export const ok = finding('ok')
export const warning = finding('warning')
export const failure = finding('failure')
export const skipped = finding('skipped')

export const failedBy = (subject: string, error: unknown): Finding => {
  if (error instanceof OperatorError) {
    return { ...failure(subject, error.message, ...error.next), code: error.code }
  }
  if (error instanceof ApiFailure) {
    return failure(subject, error.message, ...(error.advice.length > 0 ? error.advice : [adviceOn(error)]))
  }
  return failure(subject, `couldn't be checked: ${error}`, 'This is a bug in lockstep. Please report it.')
}

const adviceOn = ({ kind }: ApiFailure): string => {
  if (kind === 'unreachable') return 'Give this host a route to AWS, a VPC endpoint, or HTTPS_PROXY.'
  return kind === 'failed' ? 'Try again in a minute.' : 'aws sts get-caller-identity   test your AWS credentials'
}

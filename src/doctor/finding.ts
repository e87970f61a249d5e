import { type Advice, OperatorError } from '../common/errors.js'

/** One result of a check. */
export interface Finding {
  readonly status: 'ok' | 'warning' | 'failure' | 'not-checked'
  /** The first line names what was checked. Details may follow. */
  readonly message: string
  readonly next: readonly Advice[]
  /** The code that a rotation would stop with, if it's known. */
  readonly code?: string
}

const finding =
  (status: Finding['status']) =>
  (message: string, ...next: readonly Advice[]): Finding => ({ status, message, next })

export const ok = finding('ok')
export const warning = finding('warning')
export const failure = finding('failure')
/** The message continues "Not checked: ". */
export const notChecked = finding('not-checked')

/** For text that the commands print as it is. */
export const withoutLabel = (text: string): string => text.replace(/^Warning: /, '')

/** @param subject names what failed, unless the error is an `OperatorError` */
export const failedBy = (subject: string, error: unknown): Finding => {
  if (error instanceof OperatorError)
    return { ...failure(error.message, ...error.next), code: error.code }
  return failure(`can't check ${subject}: ${error}`, 'This is a bug in lockstep. Please report it.')
}

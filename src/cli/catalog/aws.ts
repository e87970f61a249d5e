import type { Advice } from '../../common/errors.js'
import type { AwsFailure, AwsNotice, AwsProblem } from '../../common/problems/aws.js'
import type { Notices, Rows } from './row.js'

export const AWS_ROWS: Rows<AwsProblem> = {}

export const AWS_NOTICES: Notices<AwsNotice> = {}

/** Why a call to AWS failed, in one line, and what to do about its credentials or network. */
export const wordsOfFailure = (
  failure: AwsFailure,
): readonly [message: string, ...next: Advice[]] => [failure.message, ...failure.advice]

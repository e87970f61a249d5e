// Recognizes CloudHSM CLI's prompts, and runs the commands that ask no questions.

import type { Target } from '../api/target.js'
import { isBusy } from '../common/busy.js'
import type { Dialog } from '../common/dialog.js'
import { type CliAnswer, parseAnswer } from './json-answer.js'

/**
 * CloudHSM CLI's prompts. Each pattern must match a whole line, so that an incomplete JSON answer
 * is never mistaken for a prompt. With several clusters, the command prompt shows who is logged in.
 * How it shows two logins isn't known, so the pattern allows many separators.
 * Source: AWS CloudHSM User Guide, pages `cloudhsm_cli-*`. Their examples differ in the blank
 * before `>`.
 */
const PROMPTS = {
  command: /^(?:[\w.@-]+ ?|(?=\S.*@cluster-)[\w.@,;|&+/()[\] -]+)> ?$/,
  password: /^Enter password: ?$/i,
  confirmation: /^Confirm password: ?$/i,
  tokenFile: /^Enter signed token file path[^\n]*: ?$/i,
} as const

/** The name of a prompt at which CloudHSM CLI waits for input. */
export type CliPrompt = keyof typeof PROMPTS

const PROMPT_NAMES = Object.keys(PROMPTS) as CliPrompt[]

/**
 * Returns the name of the prompt if the line is a prompt, or else null. A command prompt counts
 * only on a new line. On the line of the input, it's the old prompt, redrawn by the line editor.
 */
export function findCliPrompt(line: string, isOwnLine: boolean): CliPrompt | null {
  return (
    PROMPT_NAMES.find((name) => PROMPTS[name].test(line) && (name !== 'command' || isOwnLine)) ??
    null
  )
}

/** The dialog with a running CloudHSM CLI. */
export type CliDialog = Dialog<CliPrompt>

const LIST_QUORUM_VALUES = 'quorum token-sign list-quorum-values'
/** Words that mean that a connection was lost, even if the program has reconnected since. */
const CONNECTION_LOST = /disconnect|connection|communication|lost/i

/** Matches a message that suggests that a command needs a login. The real wording isn't known. */
const NEEDS_LOGIN = /\blog(?:ged)?.?in\b|authenticat/i

/** Runs a command that asks no questions, and returns its answer, which may be a failure. */
export async function runQuery(
  dialog: CliDialog,
  { clusterId }: Target,
  command: string,
): Promise<CliAnswer> {
  const line = `${command} --cluster-id ${clusterId}`
  const { verbatim } = await dialog.typeLine({ line }, ['command'])
  return parseAnswer(verbatim)
}

/**
 * Checks that every HSM of a target answers, by reading the quorum values. That command needs no
 * login, and fails if any HSM doesn't answer. `cluster hsm-info` isn't enough, because it may still
 * list an HSM that was lost.
 * @returns the quorum values
 * @throws {HsmFailure}
 */
export async function requireEveryHsmAnswers(dialog: CliDialog, target: Target): Promise<unknown> {
  const answer = await queryUnlessBusyOrLost(dialog, target, LIST_QUORUM_VALUES)
  if (answer.succeeded) return answer.data
  const { text } = answer
  if (NEEDS_LOGIN.test(text)) throw dialog.failure('not-understood', text, [target])
  // An unknown message may still mean that an HSM was lost. Report it as `not-responding`, because
  // a change opens a new session after that kind of failure.
  throw await dialog.explainFailure('not-responding', text, [target])
}

/**
 * Runs a command that asks no questions, and returns the `data` of its answer.
 * @param fallback pass null to get null if the command fails. A busy or lost HSM still throws.
 * @throws {HsmFailure}
 */
export async function queryData(
  dialog: CliDialog,
  target: Target,
  command: string,
  fallback?: null,
): Promise<unknown> {
  const answer = await queryUnlessBusyOrLost(dialog, target, command)
  if (answer.succeeded) return answer.data
  await requireEveryHsmAnswers(dialog, target)
  if (fallback !== undefined) return fallback
  throw dialog.failure('not-understood', answer.text, [target])
}

/**
 * Runs a command as `runQuery` does, and puts the command's name into the text of a failure.
 * @throws {HsmFailure} if the answer says that an HSM is busy or was lost
 */
async function queryUnlessBusyOrLost(
  dialog: CliDialog,
  target: Target,
  command: string,
): Promise<CliAnswer> {
  const answer = await runQuery(dialog, target, command)
  if (answer.succeeded) return answer
  const text = `"${command}" failed: ${answer.text}`
  if (isBusy(answer.text)) throw dialog.failure('busy', text, [target])
  if (CONNECTION_LOST.test(answer.text))
    throw await dialog.explainFailure('disconnected', text, [target])
  return { ...answer, text }
}

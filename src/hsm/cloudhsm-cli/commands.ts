// Recognizes CloudHSM CLI's prompts, and runs the commands that ask no questions.

import type { Target } from '../api/target.js'
import { isBusy } from '../driver/busy.js'
import type { Dialog } from '../driver/dialog.js'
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

const NAMES = Object.keys(PROMPTS) as CliPrompt[]

/**
 * Returns the name of the prompt if the line is a prompt, or else null. A command prompt counts
 * only on a new line. On the line of the input, it's the old prompt, redrawn by the line editor.
 */
export function findCliPrompt(line: string, isOwnLine: boolean): CliPrompt | null {
  return NAMES.find((name) => PROMPTS[name].test(line) && (name !== 'command' || isOwnLine)) ?? null
}

export type CliDialog = Dialog<CliPrompt>

const QUORUMS = 'quorum token-sign list-quorum-values'
/** Words that mean that a connection was lost, even if the program has reconnected since. */
const LOST = /disconnect|connection|communication|lost/i

/** Words that suggest that a command needs a login. The real ones aren't known. */
const NEEDS_LOGIN = /\blog(?:ged)?.?in\b|authenticat/i

/** Runs a command that asks no questions. */
export async function runQuery(
  dialog: CliDialog,
  { clusterId }: Target,
  command: string,
): Promise<CliAnswer> {
  const line = `${command} --cluster-id ${clusterId}`
  const { verbatim } = await dialog.enter({ line }, ['command'])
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
  const answer = await queryUnlessBusyOrLost(dialog, target, QUORUMS)
  if (answer.succeeded) return answer.data
  const { text } = answer
  if (NEEDS_LOGIN.test(text)) throw dialog.failure('not-understood', text, [target])
  // Unknown words may still mean a lost HSM, so use a kind after which a change connects again.
  throw await dialog.explainFailure('not-responding', text, [target])
}

/**
 * Runs a command that asks no questions, and returns the `data` of its answer.
 * @param orElse pass null to get null if the command fails. A busy or lost HSM still throws.
 * @throws {HsmFailure}
 */
export async function queryData(
  dialog: CliDialog,
  target: Target,
  command: string,
  orElse?: null,
): Promise<unknown> {
  const answer = await queryUnlessBusyOrLost(dialog, target, command)
  if (answer.succeeded) return answer.data
  await requireEveryHsmAnswers(dialog, target)
  if (orElse !== undefined) return orElse
  throw dialog.failure('not-understood', answer.text, [target])
}

/**
 * Works like `runQuery`, but a failure's text names the command.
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
  if (LOST.test(answer.text)) throw await dialog.explainFailure('disconnected', text, [target])
  return { ...answer, text }
}

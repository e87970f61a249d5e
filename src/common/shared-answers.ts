/**
 * Answers a question by `find`, unless the same one was asked before. A failure is an answer too.
 * @param question is compared as JSON, and says all that the answer depends on
 */
export type AskOnce = <Answer>(
  question: readonly unknown[],
  find: () => Promise<Answer>,
) => Promise<Answer>

/** Shares nothing. */
export const askAgain: AskOnce = (_, find) => find()

/** Returns an `AskOnce` with a memory of its own. */
export const rememberAnswers = (): AskOnce => {
  const answers = new Map<string, Promise<unknown>>()
  return <Answer>(question: readonly unknown[], find: () => Promise<Answer>) => {
    const key = JSON.stringify(question)
    const answer = answers.get(key) ?? find()
    answers.set(key, answer)
    return answer as Promise<Answer>
  }
}

/** How long after the first caller of a round others may still join it. */
const ROUND_MS = 60_000

interface Round {
  readonly startedAt: number
  readonly callers: Set<object>
  readonly askOnce: AskOnce
}

/** Lets callers that run at about the same time share what they find out. */
export class SharedAnswers {
  #round: Round | null = null

  /**
   * Joins the present round. A caller that comes again begins a new one, since it wants to know
   * what has changed.
   */
  join(caller: object, now = Date.now()): AskOnce {
    const present = this.#round
    const isOver = (round: Round) =>
      round.callers.has(caller) || Math.abs(now - round.startedAt) > ROUND_MS
    const round: Round =
      present === null || isOver(present)
        ? { startedAt: now, callers: new Set(), askOnce: rememberAnswers() }
        : present
    this.#round = round
    round.callers.add(caller)
    return round.askOnce
  }
}

import { LockstepError } from '../../src/core/errors/errors.js'
import type { Io, RunEvent } from '../../src/core/io/io.js'
import { Secret } from '../../src/core/text/secret.js'

/** An `Io` that records all events and questions, and gives prepared answers. */
export class RecordingIo implements Io {
  readonly events: RunEvent[] = []
  readonly questions: { readonly question: string; readonly twice: boolean }[] = []
  /** A listener for each event, which a test can replace. */
  onEvent: (event: RunEvent) => void = () => undefined
  readonly #answers: string[]
  readonly #interruption = new AbortController()
  readonly signal: AbortSignal = this.#interruption.signal

  /**
   * Takes the answers in the order of the questions. Once the answers are used up, a question fails
   * as it does without a terminal.
   */
  constructor(answers: readonly string[] = []) {
    this.#answers = [...answers]
  }

  /** Returns the text of each warning so far. */
  get warnings(): string[] {
    return this.events.flatMap((event) => (event.type === 'warning' ? [String(event.message)] : []))
  }

  /** Acts as the first Ctrl-C. */
  interrupt(): void {
    this.#interruption.abort()
  }

  /** Records an event, and passes it to `onEvent`. */
  report(event: RunEvent): void {
    this.events.push(event)
    this.onEvent(event)
  }

  /**
   * Records a question, and returns the next answer.
   * @throws {LockstepError} `USAGE` if none is left
   */
  async askSecret(question: string, { twice = false } = {}): Promise<Secret> {
    this.questions.push({ question, twice })
    const answer = this.#answers.shift()
    if (answer === undefined) throw new LockstepError('USAGE', `no answer for: ${question}`)
    return new Secret(answer)
  }
}

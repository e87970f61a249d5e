import { LockstepError } from '../../src/core/errors/errors.js'
import type { Io, RunEvent } from '../../src/core/io/io.js'
import { Secret } from '../../src/core/text/secret.js'

/** An operator who remembers all events and questions, and gives prepared answers. */
export class RecordingOperator implements Io {
  readonly events: RunEvent[] = []
  readonly questions: { readonly question: string; readonly twice: boolean }[] = []
  /** A test can replace this to act at an event. */
  onEvent: (event: RunEvent) => void = () => undefined
  readonly #answers: string[]
  readonly #interruption = new AbortController()
  readonly signal: AbortSignal = this.#interruption.signal

  /** Once the answers are used up, a question fails as it does without a terminal. */
  constructor(answers: readonly string[] = []) {
    this.#answers = [...answers]
  }

  get warnings(): string[] {
    return this.events.flatMap((event) => (event.type === 'warning' ? [String(event.message)] : []))
  }

  /** Acts as the first Ctrl-C. */
  interrupt(): void {
    this.#interruption.abort()
  }

  report(event: RunEvent): void {
    this.events.push(event)
    this.onEvent(event)
  }

  async askSecret(question: string, { twice = false } = {}): Promise<Secret> {
    this.questions.push({ question, twice })
    const answer = this.#answers.shift()
    if (answer === undefined) throw new LockstepError('USAGE', `no answer for: ${question}`)
    return new Secret(answer)
  }
}

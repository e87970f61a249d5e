import type { Notice, Problem } from '../../common/problems/problem.js'
import { type Advice, type NextStep, resolveAdvice, type Warning } from '../error-report.js'
import { EXIT, type ExitCode } from '../exit-codes.js'
import type { Situation } from './situation.js'

/**
 * What happened and what to do. The first line of the message is a fragment of at most 80
 * characters, without a period. Advice that is `false` is dropped.
 */
export type Words = readonly [message: string, ...next: (Advice | false)[]]

/** The same without the advice that was dropped. */
export type Said = readonly [message: string, ...next: Advice[]]

/** Words a problem that is a fact of another one. By default, in the same situation. */
export type Nested = (problem: Problem, situation?: Situation) => Said

/** Words one problem. */
export type Say<P> = (problem: P, situation: Situation, nested: Nested) => Words

type ByReason<P> = [P] extends [{ readonly reason: infer Reason extends string }]
  ? { readonly [R in Reason]: Say<P & { readonly reason: R }> }
  : never

/** The catalog's entry for the code of a general problem. */
export interface Row<P> {
  /**
   * A sentence without its period, for `docs/errors.md` and for a record that has only the code.
   */
  readonly meaning: string
  /** A rotation that has begun exits with 4 instead, unless this is 5. */
  readonly exitCode: ExitCode
  /** By reason, the variants that have another exit code. */
  readonly exitCodes?: Readonly<Record<string, ExitCode>>
  readonly say: Say<P> | ByReason<P>
}

/** A row for every code of these problems. */
export type Rows<P extends Problem> = {
  readonly [Code in P['code']]: Row<P & { readonly code: Code }>
}

/** A line, or a warning with what to do about it. */
export type NoticeWords = string | Warning

/** Words one notice. */
export type SayNotice<N> = (notice: N, situation: Situation, nested: Nested) => NoticeWords

/** The words for every code of these notices. */
export type Notices<N extends Notice> = {
  readonly [Code in N['code']]: SayNotice<N & { readonly code: Code }>
}

/** The words of a notice that is a warning. */
export const warning = (...[message, ...advice]: Words): Warning => ({
  message,
  next: resolveAdvice(advice),
})

const exitingWith =
  (exitCode: ExitCode) =>
  <P>(
    meaning: string,
    say: NoInfer<Row<P>['say']>,
    exitCodes: Row<P>['exitCodes'] = {},
  ): Row<P> => ({
    meaning,
    exitCode,
    exitCodes,
    say,
  })

/** A flag, an argument or a setting is wrong: exit 2. */
export const usage = exitingWith(EXIT.usage)

/** A check failed before anything changed: exit 3. */
export const refused = exitingWith(EXIT.refused)

/** Another run has the clusters, or may have them: exit 5. */
export const locked = exitingWith(EXIT.locked)

/** The store knows of something that only a person can put right: exit 6. */
export const needsPerson = exitingWith(EXIT.issues)

/** The command couldn't do its job, whatever it was given: exit 1. */
export const failed = exitingWith(EXIT.unexpected)

/** The operator stopped the command: exit 130. */
export const interrupted = exitingWith(EXIT.interrupted)

/** The advice for a code of a rotation, which depends on how far the rotation got. */
export interface RotationRow<P> {
  /** For the list of codes in `docs/errors.md`. */
  readonly meaning: string
  /**
   * Without it, the outcome decides: 3 if refused, 4 if paused. A rotation that has ended always
   * exits with 6.
   */
  readonly exitCode?: ExitCode
  /** Offers `--skip` for the target. */
  readonly skip?: true
  /** A paused rotation offers its rollback, unless this is false. */
  readonly rollback?: false
  /** A fragment of at most 80 characters, then whole sentences. Empty lines are dropped. */
  message(problem: P, situation: Situation): readonly [headline: string, ...sentences: string[]]
  /** More lines for `--verbose` and JSON. */
  details?(problem: P): readonly string[]
  next(problem: P, situation: Situation): readonly (NextStep | false)[]
}

/** A row for every code of these problems. */
export type RotationRows<P extends Problem> = {
  readonly [Code in P['code']]: RotationRow<P & { readonly code: Code }>
}

/** One thing to do, with its command if there is one. */
export const step = (text: string, command: string | null = null): NextStep => ({ text, command })

/** A line with the message of AWS, a utility or a signer. */
export const reason = (detail: string): string => detail && `Reason: ${detail}`

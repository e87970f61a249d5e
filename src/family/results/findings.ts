import {
  catchExpected,
  ERROR_CODES,
  type ErrorCode,
  LockstepError,
  Message,
} from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import type { ManualRemedy, Remedy, RequiredChange, Step } from '../../core/steps/step.js'
import type { FindingCode } from './finding-codes.js'

/** What a command has found, or something that it couldn't verify. It contains no password. */
export interface Finding {
  readonly code: FindingCode
  /**
   * `error` means not ready, and `unknown` means that the check couldn't tell. A `note` doesn't
   * affect readiness.
   */
  readonly severity: 'error' | 'unknown' | 'note'
  /** Null if the finding concerns the whole family. */
  readonly region: RegionName | null
  readonly message: Message
  /**
   * What a person can do. For a finding that `needs` a change, that is the family's next step, once
   * `withNextStep` has added it. A note may have none.
   */
  readonly remedy: Step | null
  /** The change that cures the finding, if one does. */
  readonly needs?: RequiredChange['needs']
  /** Which keys a `NOT_CHECKED` note is about, if the record of an outage must tell it from others. */
  readonly topic?: 'keys-of-lost-regions' | 'keys-since-failback'
}

/** Whether a Region or a family is ready for the loss of other Regions. */
export type Readiness = 'ready' | 'not-ready' | 'unknown'

/**
 * The error codes that prove that something is wrong with the family, and so get the severity
 * `error`. Any other error only shows that this run couldn't check, and gets `unknown`.
 */
const NOT_READY_CODES: readonly ErrorCode[] = [
  'CLUSTER_NOT_FOUND',
  'CLUSTER_UNUSABLE',
  'NOT_A_CLONE',
  'HSM_UNREACHABLE',
  'USER_NOT_FOUND',
  'ADMIN_REFUSED',
  'LOGIN_REFUSED',
  'SECRET_UNUSABLE',
  'STATE_UNUSABLE',
]

/** Collects the findings of one Region, or those of the whole family. */
export class Findings {
  readonly all: Finding[] = []
  /** The changes that these findings call for. */
  readonly requiredChanges: RequiredChange[] = []

  constructor(private readonly region: RegionName | null) {}

  /** Adds a finding that keeps the family from being ready. It must have a remedy. */
  add(
    severity: 'error' | 'unknown',
    code: Finding['code'],
    message: string | Message,
    remedy: Remedy,
  ): void {
    if (typeof remedy === 'object' && 'needs' in remedy) {
      this.requiredChanges.push(remedy)
      this.#push(severity, code, message, null, { needs: remedy.needs })
    } else this.#push(severity, code, message, remedy)
  }

  /** Adds a finding that leaves the family ready. Its remedy never becomes the next step. */
  note(
    code: Finding['code'],
    message: string | Message,
    remedy: ManualRemedy | null = null,
    fields?: Pick<Finding, 'topic'>,
  ): void {
    this.#push('note', code, message, remedy, fields)
  }

  /** Adds an error as a finding. By default, its code decides the severity. */
  addError({ code, text, remedy }: LockstepError, severityOverride?: Finding['severity']): void {
    const severity = severityOverride ?? (NOT_READY_CODES.includes(code) ? 'error' : 'unknown')
    if (code === 'LOGIN_REFUSED' && severity !== 'note')
      this.add(severity, code, text, { needs: 'repair' })
    else this.#push(severity, code, text, remedy)
  }

  /** Runs `work`. If that throws a `LockstepError`, adds it as a finding and returns null. */
  async catchAsFinding<T>(
    work: () => T | Promise<T>,
    severity?: Finding['severity'],
  ): Promise<T | null> {
    const result = await catchExpected(Promise.resolve().then(work))
    if (!(result instanceof LockstepError)) return result
    this.addError(result, severity)
    return null
  }

  /** Tells whether any finding so far has one of these codes. */
  has(...codes: readonly Finding['code'][]): boolean {
    return this.all.some(({ code }) => codes.includes(code))
  }

  #push(
    severity: Finding['severity'],
    code: Finding['code'],
    message: string | Message,
    remedy: string | Step | null,
    fields?: Pick<Finding, 'needs' | 'topic'>,
  ): void {
    this.all.push({
      code,
      severity,
      region: this.region,
      message: Message.from(message),
      remedy: typeof remedy === 'string' ? { instruction: remedy } : remedy,
      ...fields,
    })
  }
}

/**
 * Returns `not-ready` if any finding is an error, else `unknown` if any is unknown, else `ready`.
 */
export function readinessOf(findings: readonly Finding[]): Readiness {
  if (findings.some(({ severity }) => severity === 'error')) return 'not-ready'
  return findings.some(({ severity }) => severity === 'unknown') ? 'unknown' : 'ready'
}

/** Returns the findings of several results, such as a repair and the check after it, each only once. */
export function mergeFindings(results: readonly { findings: readonly Finding[] }[]): Finding[] {
  const all = results.flatMap(({ findings }) => findings)
  return [
    ...new Map(all.map((finding) => [`${finding.region} ${finding.message}`, finding])).values(),
  ]
}

/** Tells whether a finding has the code `USER_CREATED`, or one that begins with `KEYS_`. */
export function isAboutKeys({ code }: Finding): boolean {
  return code.startsWith('KEYS_') || code === 'USER_CREATED'
}

/** Returns the changes that findings call for. */
export function requiredChangesOf(findings: readonly Finding[]): RequiredChange[] {
  return findings.flatMap(({ needs }) => (needs ? { needs } : []))
}

/** Returns the findings sorted by severity, with errors first and notes last. */
export function sortBySeverity(findings: readonly Finding[]): Finding[] {
  const order = ['error', 'unknown', 'note']
  return findings.toSorted((a, b) => order.indexOf(a.severity) - order.indexOf(b.severity))
}

/** Returns the findings that only a person can cure, without the notes. */
export function needingManualFix(findings: readonly Finding[]): Finding[] {
  return findings.filter(({ severity, needs }) => severity !== 'note' && !needs)
}

/**
 * Tells whether a finding would also make a change fail, so that its remedy must come before that
 * change. A change meets the same errors as a check, except that it needs no keys.
 */
export function blocksChanges({ code }: Finding): boolean {
  return code in ERROR_CODES && code !== 'KEYS_MISSING'
}

/** Gives the family's next step to the findings that have no remedy of their own, except notes. */
export function withNextStep(findings: readonly Finding[], step: Step | null): Finding[] {
  return findings.map((finding) =>
    finding.severity === 'note' || finding.remedy ? finding : { ...finding, remedy: step },
  )
}

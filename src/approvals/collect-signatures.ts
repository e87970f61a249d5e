import type { Clock } from '../common/clock.js'
import { problemOfError } from '../common/errors.js'
import { groupBy } from '../common/group-by.js'
import { sameName } from '../common/hsm-user.js'
import type { Problem } from '../common/problems/problem.js'
import type { Describe } from '../common/recorded-problems.js'
import { type ApprovalEvent, NotApproved } from './approvals.js'
import { checkSignatures } from './signature.js'
import type { Approver, PostedRequest, ProgramSigner } from './signers.js'
import {
  describeRequest,
  digestsOf,
  requestCodeOf,
  type SigningRequest,
} from './signing-request.js'

const POLL_MS = 500

/**
 * After this long the next signer is asked too. A program may hang, or wait for a person to touch a
 * key.
 */
const SLOW_MS = 10_000

/** By approver, one signature for each digest. */
export type Signatures = ReadonlyMap<string, readonly Uint8Array[]>

interface SigningJob {
  readonly request: SigningRequest
  /** The file as the utility wrote it. */
  readonly token: Uint8Array
  readonly approvers: readonly Approver[]
  readonly clock: Clock
  readonly signal: AbortSignal
  readonly onEvent: (event: ApprovalEvent) => Promise<void>
  readonly describe: Describe
}

/**
 * Asks as many programs as needed, and people if programs are too few, fail or are slow. Checks
 * every signature.
 * @returns null if the request expired
 * @throws {NotApproved} if too few signers are left, or `signal` aborted
 */
export const collectSignatures = async (job: SigningJob): Promise<Signatures | null> => {
  const collector = new Collector(job)
  let reason: 'signed' | 'expired' | 'canceled' = 'canceled'
  try {
    const signatures = await collector.collect()
    reason = signatures === null ? 'expired' : 'signed'
    return signatures
  } finally {
    await collector.close(reason)
  }
}

class Collector {
  readonly #signed = new Map<string, readonly Uint8Array[]>()
  readonly #closing = new AbortController()
  readonly #unasked: Approver[]
  /** Programs whose result is not yet checked. `result` is what one printed, or its error. */
  readonly #running = new Map<
    Approver,
    { readonly since: number; readonly ended: Promise<void>; result?: unknown }
  >()
  /** Null until people are asked. */
  #people: Approver[] | null = null
  readonly #posted: PostedRequest[] = []
  /** Wrong files of the last poll. One that is still being written isn't reported. */
  #wrongFiles = new Set<string>()
  readonly #rejections = new Set<string>()

  constructor(private readonly job: SigningJob) {
    this.#unasked = job.approvers.filter(({ signer }) => 'sign' in signer)
  }

  async collect(): Promise<Signatures | null> {
    const { request, clock, signal } = this.job
    if (this.#unasked.length >= request.needed) await this.#announce()
    do {
      if (signal.aborted) throw this.#notApproved({ reason: 'interrupted' })
      await this.#askMore()
      const programs = [...this.#running.values()].map(({ ended }) => ended)
      await Promise.race([
        ...programs,
        clock.wait(POLL_MS, AbortSignal.any([signal, this.#closing.signal])),
      ])
      await this.#checkPrograms()
      await this.#checkFolders()
      if (this.#signed.size >= request.needed) return this.#signed
    } while (clock.now().getTime() < Date.parse(request.expiresAt))
    return null
  }

  async close(reason: Parameters<PostedRequest['close']>[0]): Promise<void> {
    this.#closing.abort()
    await Promise.all([...this.#running.values()].map(({ ended }) => ended))
    for (const posted of this.#posted) await posted.close(reason)
  }

  async #askMore(): Promise<void> {
    const { request, clock } = this.job
    const now = clock.now().getTime()
    const recent = [...this.#running.values()].filter(({ since }) => now - since < SLOW_MS)
    const missing = Math.max(0, request.needed - this.#signed.size - recent.length)
    const programs = this.#unasked.splice(0, missing)
    for (const approver of programs) this.#run(approver, now)
    if (programs.length < missing) this.#people ??= await this.#askPeople()
    const people = (this.#people ?? []).filter(({ name }) => !this.#signed.has(name))
    if (this.#signed.size + this.#running.size + people.length >= request.needed) return
    throw this.#notApproved({ reason: 'signers-failed', rejections: [...this.#rejections] })
  }

  #notApproved(
    why: { reason: 'interrupted' } | { reason: 'signers-failed'; rejections: readonly string[] },
  ): NotApproved {
    const { request, describe } = this.job
    return new NotApproved(
      describe({ code: 'NOT_APPROVED', request: describeRequest(request), ...why }),
    )
  }

  #run(approver: Approver, since: number): void {
    const keep = (result: unknown) => void this.#running.set(approver, { since, ended, result })
    const signing = (approver.signer as ProgramSigner).sign(
      this.job.request,
      approver.name,
      this.#closing.signal,
    )
    const ended: Promise<void> = signing.then(keep, keep)
    this.#running.set(approver, { since, ended })
  }

  /** @returns the approvers who can find the request */
  async #askPeople(): Promise<Approver[]> {
    const { request, token, approvers } = this.job
    const asked: Approver[] = []
    const failures = new Map<string, unknown>()
    for (const [signer, people] of groupBy(approvers, (approver) => approver.signer)) {
      if (!('post' in signer)) continue
      try {
        this.#posted.push(await signer.post(request, token))
        asked.push(...people)
      } catch (error) {
        for (const { name } of people) failures.set(name, error)
      }
    }
    if (asked.length + failures.size > 0) await this.#announce()
    for (const [name, error] of failures) await this.#reject(name, problemOfError(error))
    return asked
  }

  async #checkPrograms(): Promise<void> {
    for (const [approver, { result }] of this.#running) {
      if (result === undefined) continue
      this.#running.delete(approver)
      const problem =
        result instanceof Uint8Array
          ? await this.#accept(approver.name, result)
          : problemOfError(result)
      if (problem !== null) await this.#reject(approver.name, problem)
    }
  }

  async #checkFolders(): Promise<void> {
    const wrongFiles = new Set<string>()
    for (const posted of this.#posted) {
      for (const [name, answer] of await posted.answers()) {
        const problem = await this.#accept(name, answer)
        if (problem === null) continue
        const file = `${name} ${Buffer.from(answer).toString('base64')}`
        wrongFiles.add(file)
        if (this.#wrongFiles.has(file)) await this.#reject(name, problem)
      }
    }
    this.#wrongFiles = wrongFiles
  }

  /** @returns what is wrong with the answer, if anything */
  async #accept(name: string, answer: Uint8Array): Promise<Problem | null> {
    const { request, approvers, onEvent } = this.job
    const approver = approvers.find((candidate) => sameName(candidate.name, name))
    if (approver === undefined)
      return { code: 'SIGNER_FAILED', reason: 'misnamed', name, signers: request.signers }
    if (this.#signed.has(approver.name) || this.#signed.size >= request.needed) return null
    const signatures = checkSignatures(answer, digestsOf(request), approver, approvers)
    if ('code' in signatures) return signatures
    this.#signed.set(approver.name, signatures)
    await onEvent({ type: 'signed', request: request.number, by: approver.name })
    return null
  }

  async #reject(name: string, problem: Problem): Promise<void> {
    const detail = this.job.describe(problem)
    if (this.#rejections.has(`${name}: ${detail}`)) return
    this.#rejections.add(`${name}: ${detail}`)
    await this.job.onEvent({
      type: 'signature-rejected',
      request: this.job.request.number,
      by: name,
      detail,
    })
  }

  #announce(): Promise<void> {
    const { request, onEvent } = this.job
    const { number, kind, operation, user, region, clusterId, hsmIds, signers, needed, expiresAt } =
      request
    return onEvent({
      type: 'signing-requested',
      request: number,
      kind,
      operation,
      user,
      where: { region, clusterId, hsmIds },
      signers,
      needed,
      folders: this.#posted.map(({ folder }) => folder),
      code: requestCodeOf(request),
      expiresAt,
    })
  }
}

import { access, constants, mkdir, unlink } from 'node:fs/promises'
import { getOrCreate } from '../../core/collections.js'
import {
  catchExpected,
  LockstepError,
  Message,
  throwIfInterrupted,
} from '../../core/errors/errors.js'
import { type Clock, isoTime } from '../../core/io/clock.js'
import type { Io } from '../../core/io/io.js'
import { fileError, writeFileAtomically } from '../../core/os/files.js'
import type { runShell } from '../../core/os/shell.js'
import { LockstepCommand } from '../../core/steps/command.js'
import { formatMinute } from '../../core/text/format.js'
import { formatJson } from '../../core/text/printable.js'
import type { UnsignedToken } from '../api/hsm-client.js'
import {
  readUntrustedFile,
  requestCodeOf,
  requestPathsOf,
  type SigningRequest,
} from './request-files.js'
import {
  readPrivateKey,
  readPublicKey,
  SIGNATURE_BYTES,
  signDigest,
  verifySignatures,
} from './rsa.js'
import { formatSigners, type RequiredSigners, type Signer, type Signers } from './signers.js'

/** How often to look for a person's signature file. */
const POLL_INTERVAL_MS = 500

/** What a signer is asked. The signal aborts once its answer is no longer needed. */
interface SignInput {
  readonly request: SigningRequest
  readonly digests: readonly Uint8Array[]
  readonly signal: AbortSignal
}

/**
 * Asks one signer. It returns a valid signature for each digest, or throws. The result is ignored
 * once the input's signal has aborted.
 */
type Sign = (signInput: SignInput) => Promise<Buffer[]>

/**
 * Collects one run's quorum and MFA signatures from key files, commands and people. The methods
 * throw `LockstepError`.
 */
export class SignatureCollector {
  readonly #signFunctions = new Map<Signer, Promise<Sign>>()

  constructor(
    readonly signers: Signers,
    readonly clock: Clock,
    private readonly io: Io,
    private readonly runCommand: typeof runShell,
  ) {}

  /**
   * Prepares a signer on first use, by reading its keys or creating its folder. Returns the
   * function that asks the signer, without asking for a signature yet.
   */
  open(signer: Signer): Promise<Sign> {
    return getOrCreate(this.#signFunctions, signer, async (): Promise<Sign> => {
      const { kind, value } = signer
      const publicKey = await readPublicKey(signer)
      if (kind === 'command') return (signInput) => this.#askCommand(signer, publicKey, signInput)
      if (kind === 'file') {
        const privateKey = await readPrivateKey(value, publicKey, this.io)
        return async ({ digests }) => digests.map((digest) => signDigest(privateKey, digest))
      }
      try {
        await mkdir(value, { recursive: true })
        await access(value, constants.W_OK)
      } catch (error) {
        throw fileError(error, 'write', value)
      }
      return (signInput) => this.#askPerson(signer, publicKey, signInput)
    })
  }

  /**
   * Asks all signers in parallel, until enough have signed or too many have failed.
   * @param until the deadline, in milliseconds since 1970
   * @returns the signatures by signer's name, or null if the time has run out
   */
  async collect(
    required: RequiredSigners,
    purpose: string,
    { file, digests }: UnsignedToken,
    until: number,
  ): Promise<Map<string, Buffer[]> | null> {
    const { clock, io } = this
    const token = Buffer.from(file).toString('base64')
    const request = { kind: required.kind, purpose, expiresAt: isoTime(until), token }
    const controller = new AbortController()
    const signal = AbortSignal.any([controller.signal, io.signal])
    const signaturesByName = new Map<string, Buffer[]>()
    const failures: Message[] = []
    const maxFailures = required.signers.length - required.count

    this.#notifyPeople(required, request)
    const answers = required.signers.map(async (signer) => {
      const what = `${signer.name} to sign ${requestCodeOf(request)}`
      io.report({ type: 'wait-started', what, until: request.expiresAt })
      const answer = await catchExpected(
        this.open(signer).then((sign) => sign({ request, digests, signal })),
      )
      io.report({ type: 'wait-ended', what })
      if (signal.aborted) return
      if (answer instanceof LockstepError) {
        failures.push(answer.text.withPrefix(`${signer.name} can't sign: `))
      } else {
        signaturesByName.set(signer.name, answer)
      }
      if (signaturesByName.size === required.count || failures.length > maxFailures)
        controller.abort()
    })
    const timeout = clock.wait(until - clock.now(), signal).then(() => controller.abort())
    await Promise.all([timeout, ...answers]).finally(() => controller.abort())

    throwIfInterrupted(io.signal)
    const [firstFailure, ...otherFailures] = failures
    if (firstFailure && failures.length > maxFailures) {
      const lines = otherFailures.flatMap((failure) => failure.lines)
      throw new LockstepError('APPROVAL_NEEDED', firstFailure.withDetails(...lines))
    }
    for (const message of failures) io.report({ type: 'warning', message })
    return signaturesByName.size === required.count ? signaturesByName : null
  }

  #notifyPeople(required: RequiredSigners, request: SigningRequest): void {
    const people = required.signers.filter(({ kind }) => kind === 'dir')
    if (people.length === 0) return
    this.io.report({
      type: 'signatures-needed',
      message: new Message(
        `${formatSigners(required)} must sign ${requestCodeOf(request)} by ${formatMinute(request.expiresAt)}`,
        request.purpose,
      ),
      commands: people.map(
        ({ name, value }) =>
          new LockstepCommand('approve', { as: name, key: `${name}.key` }, [value]),
      ),
    })
  }

  /**
   * Runs a signer's command once for each digest, which it gets on its standard input. The command
   * may print the signature as raw bytes or in base64.
   */
  async #askCommand(
    { value }: Signer,
    publicKey: string,
    { request, digests, signal }: SignInput,
  ): Promise<Buffer[]> {
    const variables = { LOCKSTEP_PURPOSE: request.purpose }
    const signatures: Buffer[] = []
    for (const input of digests) {
      const { error, output } = await this.runCommand(value, { input, variables, signal })
      if (error !== null) throw new LockstepError('APPROVAL_NEEDED', `the command ${error}`)
      const isRaw = output.length === SIGNATURE_BYTES
      signatures.push(isRaw ? output : Buffer.from(output.toString(), 'base64'))
    }
    if (verifySignatures(signatures, digests, publicKey)) return signatures
    throw new LockstepError(
      'APPROVAL_NEEDED',
      "the command's signature doesn't match the public-key",
    )
  }

  /**
   * Writes a request to a person's folder, and polls for the signature file. An invalid file
   * doesn't end the wait, because it may be only half copied, or someone else may have written it.
   */
  async #askPerson(
    { name, value }: Signer,
    publicKey: string,
    { request, digests, signal }: SignInput,
  ): Promise<Buffer[]> {
    const paths = requestPathsOf(value, name, request)
    await writeFileAtomically(paths.request, formatJson({ ...request, publicKey }))
    try {
      let hasWarned = false
      while (!signal.aborted) {
        const answer = await readUntrustedFile(paths.signature)
        const lines = answer?.split('\n', digests.length) ?? []
        const signatures = lines.map((line) => Buffer.from(line, 'base64'))
        if (verifySignatures(signatures, digests, publicKey)) return signatures
        if (answer !== null && !hasWarned) {
          this.io.report({
            type: 'warning',
            message: `${paths.signature} can't be read, or isn't a valid signature`,
          })
          hasWarned = true
        }
        await this.clock.wait(POLL_INTERVAL_MS, signal)
      }
      return []
    } finally {
      await Promise.allSettled([unlink(paths.request), unlink(paths.signature)])
    }
  }
}

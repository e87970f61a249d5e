import { access, constants } from 'node:fs/promises'
import { join } from 'node:path'
import { LockstepError, tryOrNull } from '../common/errors.js'
import { faultOf } from '../host/files/file-error.js'
import { HeldFolder } from '../host/files/held-folder.js'
import { runShell } from '../host/shell/run-shell.js'
import { createFolder, listFiles, readInFolder, writeInFolder } from './request-folder.js'
import type { NamedKey } from './signature.js'
import {
  CLOSED,
  describeEffect,
  describeRequest,
  formatRequest,
  requestCodeOf,
  type SigningRequest,
} from './signing-request.js'

/** Who signs: a person through a folder, or a program. `value` is the folder or the command. */
export interface SignerForm {
  readonly kind: 'dir' | 'command'
  readonly value: string
}

/** `command:CMD`. */
export interface ProgramSigner {
  /**
   * @returns what the program printed for all digests, not yet checked
   * @throws {LockstepError} `SIGNER_FAILED`, also soon after `signal` aborts
   */
  sign(request: SigningRequest, name: string, signal: AbortSignal): Promise<Uint8Array>
}

/** `dir:DIR`. Approvers who share a directory share this object. */
export interface DirectorySigner {
  /**
   * @param token the file as the utility wrote it
   * @throws {LockstepError} `REQUEST_UNWRITABLE`
   */
  post(request: SigningRequest, token: Uint8Array): Promise<PostedRequest>
}

/** A signing request that people can find. Its methods never throw. */
export interface PostedRequest {
  readonly folder: string
  /** The content of each `NAME.sig` by NAME, not yet checked. */
  answers(): Promise<ReadonlyMap<string, Uint8Array>>
  /** Marks the request as one that needs no more signatures. */
  close(reason: 'signed' | 'expired' | 'canceled'): Promise<void>
}

export type Signer = ProgramSigner | DirectorySigner

/** An admin who approves, or the owner of an MFA key. */
export interface Approver extends NamedKey {
  readonly signer: Signer
}

/** For one signature. A person may have to touch a key. */
const TIMEOUT_MS = 60_000
const LARGEST_OUTPUT = 16 * 1024

/** Runs `command` once for each digest, which it reads from stdin. It prints the signature. */
export const commandSigner = (command: string): ProgramSigner => ({
  sign: async (request, name, signal) => {
    const outputs: Buffer[] = []
    for (const { hsmId, sha256 } of request.digests) {
      const variables = {
        LOCKSTEP_REQUEST_SENTENCE: describeRequest(request),
        LOCKSTEP_REQUEST_EFFECT: describeEffect(request).replaceAll('\n', ' '),
        LOCKSTEP_REQUEST_CODE: requestCodeOf(request),
        LOCKSTEP_REQUEST_ROTATION: request.rotationId ?? '',
        LOCKSTEP_REQUEST_KIND: request.kind,
        LOCKSTEP_REQUEST_OPERATION: request.operation,
        LOCKSTEP_REQUEST_USER: request.user,
        LOCKSTEP_REQUEST_REGION: request.region,
        LOCKSTEP_REQUEST_CLUSTER: request.clusterId,
        LOCKSTEP_REQUEST_HSM: hsmId ?? '',
        LOCKSTEP_REQUEST_REQUESTER: request.requester,
        LOCKSTEP_REQUEST_APPROVER: name,
        LOCKSTEP_REQUEST_EXPIRES: request.expiresAt,
      }
      const input = Buffer.from(sha256, 'hex')
      const limits = { timeoutMs: TIMEOUT_MS, maxBytes: LARGEST_OUTPUT, signal }
      const { error, stdout } = await runShell(command, { variables, input, ...limits })
      if (error !== null)
        throw new LockstepError({ code: 'SIGNER_FAILED', reason: 'ended', ending: error })
      outputs.push(stdout)
    }
    return Buffer.concat(outputs)
  },
})

/** Each of at most 32 HSMs needs 345 bytes. */
const MAX_ANSWER_BYTES = 16 * 1024
/** Each wrong file is a line on the screen and in the journal. */
const MAX_ANSWERS = 100

/**
 * Writes a folder for each signing request into `directory`, and reads the signatures that people
 * add to it.
 * @throws {LockstepError} `REQUEST_UNWRITABLE`
 */
export const directorySigner = async (directory: string): Promise<DirectorySigner> => {
  const unwritable = (error: unknown): never => {
    throw new LockstepError({
      code: 'REQUEST_UNWRITABLE',
      reason: 'requests',
      path: directory,
      fault: faultOf(error),
    })
  }
  const resolved = await resolveWritable(directory).catch(unwritable)
  return {
    post: async (request, token) => {
      const folder = await writeFolder(resolved, request, token).catch(unwritable)
      return {
        folder,
        answers: () => readAnswers(folder),
        close: async (reason) => {
          const text = `${CLOSED}: ${reason}.\n\n${describeRequest(request)}.\n`
          await writeInFolder(folder, 'REQUEST.txt', text).catch(() => undefined)
        },
      }
    },
  }
}

/**
 * The operator named this path, so it follows the rule for links, once. Below it, no link is
 * followed.
 */
const resolveWritable = async (directory: string): Promise<string> => {
  using held = HeldFolder.open(directory)
  await access(held.pathOf('.'), constants.W_OK)
  return held.path
}

/** The newest folder sorts last. */
const writeFolder = async (
  directory: string,
  request: SigningRequest,
  token: Uint8Array,
): Promise<string> => {
  const time = new Date().toISOString().replace(/[-:.]/g, '')
  const name = `${time}-${request.number}-${request.clusterId}-${request.operation}`
  await createFolder(directory, name, {
    'REQUEST.txt': formatRequest(request),
    'request.json': `${JSON.stringify({ version: 1, ...request }, null, 2)}\n`,
    token,
  })
  return join(directory, name)
}

/** Skips what can't be read yet. Some file systems change the case of names. */
const readAnswers = async (folder: string): Promise<ReadonlyMap<string, Uint8Array>> => {
  const answers = new Map<string, Uint8Array>()
  const files = (await listFiles(folder).catch(() => [])).filter((file) =>
    /^[^.].*\.sig$/i.test(file),
  )
  for (const file of files.slice(0, MAX_ANSWERS)) {
    const answer = tryOrNull(() => readInFolder(folder, file, MAX_ANSWER_BYTES))
    // The name is shown on the screen.
    if (answer?.length)
      answers.set(file.slice(0, -'.sig'.length).replace(/[^\w .()-]/g, '?'), answer)
  }
  return answers
}

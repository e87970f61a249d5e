import { refusal } from '../common/errors.js'
import { childEnvironment } from '../host/shell/child-environment.js'
import { runShell } from '../host/shell/run-shell.js'
import type { ProgramSigner } from './signer.js'
import { codeOf, describeRequest } from './signing-request.js'

/** For one signature. A person may have to touch a key. */
const TIMEOUT_MS = 60_000
const LARGEST_OUTPUT = 16 * 1024

/** Runs `command` once for each digest, which it reads from stdin. It prints the signature. */
export const commandSigner = (command: string): ProgramSigner => ({
  sign: async (request, name, signal) => {
    const outputs: Buffer[] = []
    for (const { hsmId, sha256 } of request.digests) {
      const env = {
        ...childEnvironment(process.env),
        LOCKSTEP_REQUEST_SENTENCE: describeRequest(request),
        LOCKSTEP_REQUEST_CODE: codeOf(request),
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
      const limits = { timeoutMs: TIMEOUT_MS, largest: LARGEST_OUTPUT, signal }
      const { ending, stdout } = await runShell(command, { env, input, ...limits })
      if (ending !== null) throw signerFailed(ending)
      outputs.push(stdout)
    }
    return Buffer.concat(outputs)
  },
})

export const signerFailed = (ending: string) =>
  refusal('SIGNER_FAILED', `the signing command ${ending}`, [
    'It must read 32 bytes from stdin and print their signature, without prompting.',
  ])

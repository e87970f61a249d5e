import { hash } from 'node:crypto'
import { readUtilityFile, writeUtilityFile } from '../../utility/process.js'
import { type ClusterConnection, isRole, ROLE_TYPES } from './cluster-connection.js'
import { CommandFailedError } from './errors.js'
import type { SimulatedCli } from './program.js'
import { checkNotBusy, failureFor, refusalsIn, successesIn } from './replies.js'
import { ASSUMED_CLI_TEXTS, CLI_TEXTS } from './texts.js'

// The files that admins sign. Source: AWS CloudHSM User Guide, `quorum-auth-chsm-cli-admin`,
// `cloudhsm_cli-login-mfa-token-sign` and `reference-mfa-cloudhsm-cli`.

interface QuorumFile {
  readonly approval_data?: string
  readonly signatures?: readonly {
    readonly username: string
    readonly role: string
    readonly signature: string
  }[]
}

interface MfaFile {
  readonly tokens?: readonly { readonly unsigned: string; readonly signed: string }[]
}

/**
 * Writes the file that approvers sign.
 * @param records one from each HSM, in base64
 */
export function writeQuorumFile(
  program: SimulatedCli,
  path: string,
  service: string,
  records: readonly string[],
): void {
  const data = Buffer.concat(records.map((record) => Buffer.from(record, 'base64')))
  const token = hash('sha256', data, 'base64')
  writeTokenFile(program, path, {
    service,
    approval_data: data.toString('base64'),
    token,
    signatures: [],
  })
}

/**
 * Sends the signatures in the file of `--approval`, if there is one.
 * @throws {CommandFailedError} if all HSMs refuse
 */
export async function submitApproval(
  program: SimulatedCli,
  cluster: ClusterConnection,
  path?: string,
): Promise<void> {
  if (path === undefined) return
  const { approval_data: data = '', signatures = [] } = readTokenFile<QuorumFile>(program, path)
  const approvals = signatures.map(({ username, role, signature }) => {
    if (!isRole(role)) throw new CommandFailedError(ASSUMED_CLI_TEXTS.tokenUnreadable(path))
    return { type: ROLE_TYPES[role][0], name: username, signature }
  })
  const replies = await cluster.send({ op: 'approve', data, approvals })
  // Some refusals are fine: an HSM that has already done the operation no longer has the token.
  const [refusal] = refusalsIn(replies)
  if (refusal && !replies.some(({ ok }) => ok)) throw failureFor(refusal)
}

/** Writes a digest for each HSM, asks for the signed file, and returns a signature for each HSM. */
export async function askMfaSignatures(
  program: SimulatedCli,
  cluster: ClusterConnection,
  path: string,
) {
  const replies = await cluster.send<{ digest: string }>({ op: 'challenge' })
  checkNotBusy(replies)
  if (refusalsIn(replies).length > 0) throw new CommandFailedError(CLI_TEXTS.disconnected)
  const digests = successesIn(replies).map(({ digest }) => digest)
  writeTokenFile(program, path, { tokens: digests.map((unsigned) => ({ unsigned, signed: '' })) })
  const signedPath = (await program.prompts.askPath(CLI_TEXTS.signedTokenFile)) || path
  const { tokens = [] } = readTokenFile<MfaFile>(program, signedPath)
  return digests.map((digest) => tokens.find(({ unsigned }) => unsigned === digest)?.signed ?? '')
}

function readTokenFile<T>({ proc }: SimulatedCli, path: string): T {
  try {
    return JSON.parse(readUtilityFile(proc, path).toString())
  } catch {
    throw new CommandFailedError(ASSUMED_CLI_TEXTS.tokenUnreadable(path))
  }
}

function writeTokenFile({ proc }: SimulatedCli, path: string, content: object): void {
  try {
    writeUtilityFile(proc, path, `${JSON.stringify({ version: '2.0', ...content }, null, 2)}\n`)
  } catch {
    throw new CommandFailedError(ASSUMED_CLI_TEXTS.tokenUnwritable(path))
  }
}

import { execFile } from 'node:child_process'
import { mkdir, readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import type { SigningRequest } from '../../src/approvals/signing-request.js'
import { ADMIN_PASSWORD } from './families.js'

/** Admins who can approve what `admin` does. */
export const APPROVERS = ['alice', 'bob', 'carol'] as const

/** A family whose clusters need two approvers, and whose `admin` has MFA. */
export const QUORUM_AND_MFA = {
  sourceFields: { quorum: 2 },
  destinationFields: { quorum: 2 },
  users: [
    { type: 'CO', name: 'admin', password: ADMIN_PASSWORD, mfaKey: 'generate' },
    ...APPROVERS.map((name) => ({
      type: 'CO',
      name,
      password: ADMIN_PASSWORD,
      quorumKey: 'generate',
    })),
  ],
}

/** The path of a key that the simulator in `dir` generated. */
export const keyOf = (dir: string, name: string, kind: 'key' | 'pem' = 'key'): string =>
  join(dir, 'keys', `${name}.${kind}`)

/** A SIGNER that signs with one of those keys. */
export const openssl = (dir: string, name: string): string =>
  `command:openssl pkeyutl -sign -inkey ${keyOf(dir, name)} -pkeyopt digest:sha256`

export const keyFlags = (
  dir: string,
  names: readonly string[] = ['admin', ...APPROVERS],
): readonly string[] => names.map((name) => `--approver-key=${name}=${keyOf(dir, name, 'pem')}`)

/** Flags with which three admins approve, and `admin` signs each login. */
export const signingFlags = (
  dir: string,
  signerOf: (name: string) => string = (name) => openssl(dir, name),
): readonly string[] => [
  ...APPROVERS.map((name) => `--approver=${name}=${signerOf(name)}`),
  `--admin-mfa=${signerOf('admin')}`,
  ...keyFlags(dir),
]

export interface SimulatedApprovers {
  /** For example `alice set-password`, in order. */
  readonly signed: readonly string[]
  leave(): Promise<void>
}

/**
 * Simulates approvers who sign each request that appears in `folder`.
 * @param dir the folder of the simulator that has their keys
 */
export const startApprovers = async (
  folder: string,
  dir: string,
  { who = ['admin', ...APPROVERS] }: { who?: readonly string[] } = {},
): Promise<SimulatedApprovers> => {
  await mkdir(folder, { recursive: true })
  const signed: string[] = []
  const seen = new Set<string>()
  let isStopped = false
  const sign = async (request: string): Promise<void> => {
    const json = await readFile(join(request, 'request.json'), 'utf8')
    const { signers, needed, operation } = JSON.parse(json) as SigningRequest
    for (const name of signers.filter((signer) => who.includes(signer)).slice(0, needed)) {
      if (await signByHand(request, name, keyOf(dir, name))) signed.push(`${name} ${operation}`)
    }
  }
  const work = (async () => {
    while (!isStopped) {
      for (const request of await requestsIn(folder)) {
        if (seen.has(request)) continue
        seen.add(request)
        await sign(request)
      }
      await sleep(20)
    }
  })()
  return {
    signed,
    leave: async () => {
      isStopped = true
      await work
    },
  }
}

/** The signing requests in a directory, oldest first. */
export const requestsIn = async (folder: string): Promise<readonly string[]> =>
  (await readdir(folder))
    .filter((name) => !name.startsWith('.'))
    .sort()
    .map((name) => join(folder, name))

/** Runs the openssl line of `REQUEST.txt`. False if the request is closed. */
export const signByHand = async (request: string, name: string, key: string): Promise<boolean> => {
  const text = await readFile(join(request, 'REQUEST.txt'), 'utf8')
  const line = text.split('\n').find((candidate) => candidate.includes('openssl pkeyutl'))
  if (line === undefined) return false
  await promisify(execFile)('/bin/sh', ['-c', line], {
    cwd: request,
    env: { ...process.env, NAME: name, KEY: key },
  })
  return true
}

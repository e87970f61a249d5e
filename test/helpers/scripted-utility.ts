import { chmod, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { UtilityName } from '../../src/clusters/choose-utility.js'
import { projectPath } from './lockstep.js'

/** See `fixtures/utilities/scripted.mjs`. */
export type ScriptStep = {
  print?: string
  bytes?: string
  split?: string
  waitFor?: string
  echo?: boolean
  exit?: number
  stuck?: boolean
}

/** Makes an executable in `folder` that runs the scripted utility. @returns its path */
export const scriptedUtility = async (
  folder: string,
  utility: UtilityName = 'cmu',
): Promise<string> => {
  const path = join(folder, 'utility.sh')
  const script = `exec ${process.execPath} ${projectPath('fixtures/utilities/scripted.mjs')} "$@"`
  const lines =
    utility === 'cmu'
      ? [script]
      : ['case "$*" in', '--version) echo "cloudhsm-cli 5.17.1";;', `*) ${script};;`, 'esac']
  await writeFile(path, `${['#!/bin/sh', ...lines].join('\n')}\n`)
  await chmod(path, 0o755)
  return path
}

export interface ScriptedHsm {
  readonly hsmId: string
  readonly eniIp: string
}

/** Steps that imitate one utility. */
export interface UtilityScript {
  /** Connects to this one HSM and identifies it. */
  opening(server: ScriptedHsm): ScriptStep[]
  /** Lists these crypto users. */
  listing(server: ScriptedHsm, names: readonly string[]): ScriptStep[]
}

const CMU_PROMPT = 'aws-cloudhsm>'
const CLI_PROMPT = 'aws-cloudhsm > '

const cliAnswer = (data: unknown, code = 0): string =>
  `${JSON.stringify({ error_code: code, data }, null, 2)}\n${CLI_PROMPT}`

const hsmInfo = ({ hsmId }: ScriptedHsm): ScriptStep[] => [
  { waitFor: '^cluster hsm-info --cluster-id cluster-' },
  { print: cliAnswer({ hsms: [{ 'serial-number': `serial of ${hsmId}` }] }) },
]

export const SCRIPTS: Readonly<Record<UtilityName, UtilityScript>> = {
  cmu: {
    opening: ({ hsmId, eniIp }) => [
      { print: `Connected to server '${eniIp}': hostname '${eniIp}', port 2225.\n${CMU_PROMPT}` },
      { waitFor: '^info server 0$' },
      { print: `0\t${eniIp}\t${eniIp}  2225 Connected  ${hsmId} Not logged in\n${CMU_PROMPT}` },
    ],
    listing: ({ eniIp }, names) => [
      { waitFor: '^listUsers$' },
      {
        print: `${[
          `Users on server 0(${eniIp}):`,
          `Number of users found:${names.length}`,
          ...names.map((name, index) => `  ${index + 1}   CU   ${name}   NO   0   NO`),
        ].join('\r\n')}\r\n\r\n${CMU_PROMPT}`,
      },
    ],
  },
  'cloudhsm-cli': {
    opening: (server) => [{ print: CLI_PROMPT }, ...hsmInfo(server)],
    listing: (server, names) => [
      { waitFor: '^user list' },
      {
        print: cliAnswer({
          users: names.map((username) => ({
            username,
            role: 'crypto-user',
            locked: 'false',
            mfa: [],
            quorum: [],
            'cluster-coverage': 'full',
          })),
        }),
      },
      ...hsmInfo(server),
    ],
  },
}

/** CloudHSM CLI up to the password prompt of a check's login. */
export const untilPasswordPrompt = (server: ScriptedHsm): ScriptStep[] => [
  ...SCRIPTS['cloudhsm-cli'].listing(server, ['app_crypto']),
  { waitFor: '^login --username app_crypto --role crypto-user' },
  { print: 'Enter password:' },
]

/**
 * CloudHSM CLI fails a login and the check after it, so that lockstep shows the reason. It prints
 * byte by byte.
 */
export const failedLogin = (server: ScriptedHsm, reason: string): ScriptStep[] => [
  { split: `\n${cliAnswer(`Login failed on 1 of 1 connections: ${reason}`, 1)}` },
  ...hsmInfo(server),
  { waitFor: '^quorum token-sign list-quorum-values' },
  { split: cliAnswer(reason, 1) },
]

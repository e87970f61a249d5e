import type { HsmRequest, TokenListing } from '../../hsm/protocol.js'
import { readUtilityFile, type UtilityProcess, writeUtilityFile } from '../../utility/process.js'
import { type CmuCommand, syntaxOf } from '../runtime/program.js'
import type { CmuServer } from '../runtime/servers.js'
import { ASSUMED_CMU_TEXTS } from '../runtime/texts.js'

/** The names of the quorum services, by number. The name of service 2 is assumed. */
const SERVICE_NAMES: Readonly<Record<string, string>> = {
  2: 'CLONING',
  3: 'USER_MGMT',
  4: 'MISC_CO',
}

const APPROVER_TYPES: Readonly<Record<string, string>> = { 1: 'CU', 2: 'CO' }

/** Shows the required approvals. Assumed: it needs no login, and shows 0 without a quorum. */
export const getMValueCommand: CmuCommand = {
  name: 'getMValue',
  syntax: '<service>',
  argumentCount: [1, 1],
  run: async (program, [service = '']) => {
    const name = SERVICE_NAMES[service]
    if (name === undefined)
      return program.printError(ASSUMED_CMU_TEXTS.usage(syntaxOf(getMValueCommand)))
    for (const server of program.targets) {
      const reply = await server.send<{ value: number }>({ op: 'quorum', service: Number(service) })
      if (reply.ok)
        program.print(
          `MValue of service ${service}[${name}] on server ${server.id} : [${reply.value}]\n`,
        )
      else program.printFailure('getMValue', server, reply, false)
    }
  },
}

/**
 * Gets a token for the logged-in admin, and writes the servers' records into one file. Assumed: in
 * server mode, it asks only that server.
 */
export const getTokenCommand: CmuCommand = {
  name: 'getToken',
  syntax: '<service> <user> <token file>',
  argumentCount: [3, 4],
  run: async (program, [service, user = '', path = '']) => {
    const records: Buffer[] = []
    for (const server of program.targets) {
      const reply = await server.send<{ record: string }>({ op: 'token', service: Number(service) })
      program.printResult('getToken', server, reply)
      if (!reply.ok) continue
      records.push(Buffer.from(reply.record, 'base64'))
      program.print(formatToken(server, user, Number(service)))
    }
    if (records.length > 0) writeUtilityFile(program.proc, path, Buffer.concat(records))
  },
}

/** Sends the signatures that an approval file names. */
export const approveTokenCommand: CmuCommand = {
  name: 'approveToken',
  syntax: '<approval file>',
  argumentCount: [1, 1],
  run: async (program, [path = '']) => {
    let request: HsmRequest
    try {
      request = readApprovalFile(program.proc, path)
    } catch (error) {
      return program.printError(ASSUMED_CMU_TEXTS.unreadable(path, (error as Error).message))
    }
    for (const server of program.targets)
      program.printResult('approveToken', server, await server.send(request))
  },
}

/** Lists the tokens of each server, with their approvers. */
export const listTokensCommand: CmuCommand = {
  name: 'listTokens',
  run: async (program) => {
    for (const server of program.targets) {
      const reply = await server.send<{ tokens: readonly TokenListing[] }>({ op: 'tokens' })
      const tokens = reply.ok ? reply.tokens : []
      program.print(`\n=====================\n    Server ${server.name}\n=====================\n`)
      if (!reply.ok) program.printFailure('listTokens', server, reply)
      for (const [index, { user, service, secondsLeft, required, approvers }] of tokens.entries()) {
        program.print(`-------- Token - ${index} ----------\n${formatToken(server, user, service)}`)
        program.print(
          `Token Validity: ${secondsLeft} sec\nRequired num of approvers : ${required}\n`,
        )
        program.print(`Current num of approvals : ${approvers.length}\n`)
        for (const [position, name] of approvers.entries())
          program.print(`Approver-${position}: ${name}\n`)
      }
      program.print(`Num of tokens = ${tokens.length}\n`)
    }
    program.print('\nlistTokens success\n')
  },
}

/** Deletes all tokens of the logged-in admin. That is flag 4, and no other flag is simulated. */
export const delTokenCommand: CmuCommand = {
  name: 'delToken',
  syntax: '<service> <user> <flag>',
  argumentCount: [3, 3],
  run: async (program, [, , flag]) => {
    if (flag !== '4')
      return program.printError(ASSUMED_CMU_TEXTS.notSimulated(`delToken with flag ${flag}`))
    for (const server of program.targets) {
      program.printResult(
        'delToken',
        server,
        await server.send({ op: 'delete-tokens', scope: 'user' }),
      )
    }
  },
}

function formatToken(server: CmuServer, user: string, service: number): string {
  return `Token:\nId:1\nService:${service}\nNode:${server.id}\nKey Handle:0\nUser:${user}\n`
}

/**
 * Reads lines of `Key = value;`. The separator can also be `:`, and the semicolon is optional.
 * Source: AWS CloudHSM User Guide, quorum authentication for crypto officers.
 */
function readApprovalFile(proc: UtilityProcess, path: string): HsmRequest {
  const lines = readUtilityFile(proc, path).toString().split('\n')
  const types = valuesOf(lines, 'approver type')
  const names = valuesOf(lines, 'approver name')
  const files = valuesOf(lines, 'approval file')
  const count = Number(valuesOf(lines, 'number of approvals')[0])
  if ([types, names, files].some(({ length }) => length !== count)) {
    throw new Error('the number of approvals is another one')
  }
  return {
    op: 'approve',
    data: readBase64(
      proc,
      valuesOf(lines, 'multi token file path').find(Boolean) ??
        valuesOf(lines, 'token file path')[0],
    ),
    approvals: names.map((name, index) => {
      return {
        type: APPROVER_TYPES[types[index] ?? ''] ?? '',
        name,
        signature: readBase64(proc, files[index]),
      }
    }),
  }
}

function valuesOf(lines: readonly string[], name: string): string[] {
  return lines.flatMap((line) => {
    const [, key, value = ''] = /^\s*([A-Za-z][A-Za-z ]*?)\s*[=:]\s*([^;]*)/.exec(line) ?? []
    return key?.toLowerCase() === name ? [value.trim()] : []
  })
}

function readBase64(proc: UtilityProcess, path = ''): string {
  return readUtilityFile(proc, path).toString('base64')
}

import { type HsmRequest, SERVICE, type TokenListing } from '../../hsm/protocol.js'
import type { HsmReply } from '../../hsm/status.js'
import { readUtilityFile, type UtilityProcess, writeUtilityFile } from '../../utility/process.js'
import { type CmuCommand, type SimulatedCmu, syntaxOf } from '../runtime/program.js'
import { runWithMenu } from '../runtime/prompts.js'
import type { CmuServer } from '../runtime/servers.js'
import { ASSUMED_CMU_TEXTS, CMU_TEXTS, formatErrorMessage } from '../runtime/texts.js'

/** The names of the quorum services, by number. */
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
    if (name === undefined) return program.printError(CMU_TEXTS.usage(syntaxOf(getMValueCommand)))
    await runWithMenu(program, async (server) => {
      const reply = await server.send<{ value: number }>({ op: 'quorum', service: Number(service) })
      if (!reply.ok) {
        program.printFailure('getMValue', reply)
        return `Getting mval for Service ID ${service} on node ${server.name} failed\n${formatErrorMessage(reply.status)}`
      }
      const value = program.selectedServer
        ? `: ${reply.value}`
        : ` on server ${server.id} : [${reply.value}]`
      program.print(`MValue of service ${service}[${name}]${value}\n`)
      return null
    })
  },
}

/** Gets a token for the logged-in admin, and writes the servers' records into one file. */
export const getTokenCommand: CmuCommand = {
  name: 'getToken',
  syntax: '<service> <user> <token file>',
  argumentCount: [3, 4],
  omitsBlankLines: true,
  run: async (program, [service, user = '', path = '']) => {
    if (!program.selectedServer && Number(service) === SERVICE.cloning)
      return program.printError(
        `Cannot getToken for service ${service} in global mode\nGlobal mode does not support BACKUP_BY_CO and CLONING services\n`,
      )
    const records: Buffer[] = []
    await runWithMenu(program, async (server) => {
      const reply = await server.send<{ record: string }>({ op: 'token', service: Number(service) })
      const failure = reportToken(program, 'getToken', server, reply)
      if (!reply.ok) return `Failed to get tokens on Server ${server.name}\n${failure}`
      records.push(Buffer.from(reply.record, 'base64'))
      program.print(formatToken(server, user, Number(service)))
      return null
    })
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
    await runWithMenu(program, async (server) => {
      const failure = reportToken(program, 'approveToken', server, await server.send(request))
      return failure && `approveToken failed on server ${server.name}\n${failure}`
    })
  },
}

/** Lists the tokens of each server, with their approvers. */
export const listTokensCommand: CmuCommand = {
  name: 'listTokens',
  run: async (program) => {
    let hasFailed = false
    for (const server of program.targets) {
      const reply = await server.send<{ tokens: readonly TokenListing[] }>({ op: 'tokens' })
      program.print(`\n=====================\n    Server ${server.name}\n=====================\n`)
      if (!reply.ok) {
        program.printError(formatErrorMessage(reply.status))
        hasFailed = true
        continue
      }
      const { tokens } = reply
      for (const [index, { user, service, secondsLeft, required, approvers }] of tokens.entries()) {
        program.print(`-------- Token - ${index} ----------\n${formatToken(server, user, service)}`)
        program.print(`Token Validity${secondsLeft > 0 ? '' : ' '}: ${secondsLeft} sec\n`)
        program.print(`Required num of approvers : ${required}\n`)
        program.print(`Current num of approvals : ${approvers.length}\n`)
        for (const [position, name] of approvers.entries())
          program.print(`Approver-${position}: ${name}\n`)
      }
      program.print(`Num of tokens = ${tokens.length}\n`)
    }
    if (!hasFailed) program.print('\nlistTokens success\n')
  },
}

/** Deletes all tokens of the logged-in admin. That is flag 4, and no other flag is simulated. */
export const delTokenCommand: CmuCommand = {
  name: 'delToken',
  syntax: '<flag>',
  argumentCount: [1, 3],
  run: async (program, [flag, extra]) => {
    if (extra !== undefined) return program.printError(`"${extra}" Invalid Command \n`)
    if (flag !== '4')
      return program.printError(ASSUMED_CMU_TEXTS.notSimulated(`delToken with flag ${flag}`))
    await runWithMenu(program, async (server) => {
      const reply = await server.send({ op: 'delete-tokens', scope: 'user' })
      const failure = reportToken(program, 'delToken', server, reply)
      return failure && `Unable to delete tokens on server ${server.name}\n${failure}`
    })
  },
}

/**
 * Prints the result of a command for tokens, except for a failure in global mode, which the command
 * words itself.
 * @returns the explanation of a failure, or null for success
 */
function reportToken(
  program: SimulatedCmu,
  command: string,
  server: CmuServer,
  reply: HsmReply,
): string | null {
  if (reply.ok || program.selectedServer) program.printResult(command, server, reply)
  return reply.ok ? null : formatErrorMessage(reply.status)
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

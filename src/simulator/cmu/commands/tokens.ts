import type { Approval } from '../../hsm/hsm.js'
import type { ShownToken } from '../../hsm/requests.js'
import type { WorkingFiles } from '../../working-files.js'
import { ASSUMED } from '../assumed-texts.js'
import type { Command } from '../command.js'
import type { Server } from '../server.js'

const shown = (server: Server, { user, service }: Pick<ShownToken, 'user' | 'service'>): string =>
  `Token:\nId:1\nService:${service}\nNode:${server.id}\nKey Handle:0\nUser:${user}\n`

/** `getToken <service> <user> <file>`: the admin's own; the file has the token of each server, one after the other. */
export const getToken: Command = {
  name: 'getToken',
  mode: 'any',
  syntax: 'getToken <service> <user> <token file>',
  arguments: [3, 4],
  run: async (session, [service = '', user = '', file = '']) => {
    const records: Buffer[] = []
    for (const server of session.targets) {
      const reply = await server.ask<{ record: string }>({ op: 'token', service: Number(service) })
      if (!reply.ok) {
        session.print(ASSUMED.tokenFailed('getToken', server.id, server.label, reply.status.text))
        continue
      }
      records.push(Buffer.from(reply.record, 'base64'))
      session.printSuccess('getToken', server)
      session.print(shown(server, { user, service: Number(service) }))
    }
    if (records.length > 0) session.files.write(file, Buffer.concat(records))
  },
}

/** `approveToken <file>`. */
export const approveToken: Command = {
  name: 'approveToken',
  mode: 'any',
  syntax: 'approveToken <approval file>',
  arguments: [1, 1],
  run: async (session, [file = '']) => {
    let approval: ReturnType<typeof readApproval>
    try {
      approval = readApproval(session.files, file)
    } catch (error) {
      return session.print(ASSUMED.approvalUnreadable(file, (error as Error).message))
    }
    for (const server of session.targets) {
      const reply = await server.ask({ op: 'approve', ...approval })
      if (reply.ok) session.printSuccess('approveToken', server)
      else session.print(ASSUMED.tokenFailed('approveToken', server.id, server.label, reply.status.text))
    }
  },
}

/** Types of approvers as the file numbers them. */
const TYPES: Readonly<Record<string, string>> = { '1': 'CU', '2': 'CO' }

/**
 * Reads an approval file: `Key = value;`, separators blank, `:` or `=`, a value ends at `;` or the end of its line.
 * Source: AWS CloudHSM User Guide, quorum authentication for crypto officers.
 */
const readApproval = (
  working: WorkingFiles,
  path: string,
): { readonly data: string; readonly approvals: readonly Approval[] } => {
  const lines = working
    .read(path)
    .toString('utf8')
    .split('\n')
    .flatMap((line) => {
      const [, key = '', value = ''] = /^\s*([A-Za-z][A-Za-z ]*?)\s*[=:]\s*([^;]*)/.exec(line) ?? []
      return key === '' ? [] : [{ key: key.toLowerCase(), value: value.trim() }]
    })
  const all = (name: string) => lines.filter(({ key }) => key === name).map(({ value }) => value)
  const [token = all('token file path')[0] ?? ''] = all('multi token file path').filter((path) => path !== '')
  const [types, names, files] = [all('approver type'), all('approver name'), all('approval file')]
  const count = Number(all('number of approvals')[0])
  if (!Number.isInteger(count) || [types, names, files].some(({ length }) => length !== count)) {
    throw new Error('the number of approvals is another one')
  }
  return {
    data: working.read(token).toString('base64'),
    approvals: names.map((name, at) => ({
      type: TYPES[types[at] ?? ''] ?? '',
      name,
      signature: working.read(files[at] ?? '').toString('base64'),
    })),
  }
}

/** `listTokens`. */
export const listTokens: Command = {
  name: 'listTokens',
  mode: 'any',
  syntax: 'listTokens',
  arguments: [0, 0],
  run: async (session) => {
    for (const server of session.targets) {
      const reply = await server.ask<{ tokens: readonly ShownToken[] }>({ op: 'tokens' })
      const tokens = reply.ok ? reply.tokens : []
      const box = '====================='
      session.print(`\n${box}\n    Server ${server.named}\n${box}\n`)
      if (!reply.ok) session.print(ASSUMED.tokenFailed('listTokens', server.id, server.label, reply.status.text))
      for (const [at, token] of tokens.entries()) {
        const approvers = token.approvers.map((name, nth) => `Approver-${nth}: ${name}\n`).join('')
        session.print(
          `-------- Token - ${at} ----------\n${shown(server, token)}Token Validity: ${token.seconds} sec\nRequired num of approvers : ${token.needed}\nCurrent num of approvals : ${token.approvers.length}\n${approvers}`,
        )
      }
      session.print(`Num of tokens = ${tokens.length}\n`)
    }
    session.print('\nlistTokens success\n')
  },
}

/** `delToken <service> <user> <flag>`: with flag 4 all tokens of a user go, which is the one way that is imitated. */
export const deleteToken: Command = {
  name: 'delToken',
  mode: 'any',
  syntax: 'delToken <service> <user> <flag>',
  arguments: [3, 3],
  run: async (session, [, , flag = '']) => {
    if (flag !== '4') return session.print(ASSUMED.notImitated(`delToken with flag ${flag}`))
    for (const server of session.targets) {
      const reply = await server.ask({ op: 'delete-tokens', scope: 'user' })
      if (reply.ok) session.printSuccess('delToken', server)
      else session.print(ASSUMED.tokenFailed('delToken', server.id, server.label, reply.status.text))
    }
  },
}

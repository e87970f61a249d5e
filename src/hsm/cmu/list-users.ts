import { formatUser, type HsmUser, type HsmUserType } from '../../core/model/hsm-user.js'
import { stripControlCodes } from '../../core/text/printable.js'
import { UnexpectedOutputError } from '../api/hsm-client.js'
import { matchLines } from '../pty/output.js'
import type { ServerName } from './results.js'

const HEADING = /^(?:Users on|listUsers on) server (\d+)\(([^)]*)\):$/
const COUNT = /^Number of users found ?: ?(\d+)$/
/** A space or a tab. `\s` would also match a no-break space, and so cut a name short. */
const BLANK = '[ \t]'
const COLUMNS = ['[0-9]+', 'CO|CU|AU|PCO|PRECO', '[^ \t]{1,255}', 'YES|NO', '[0-9]+', 'YES|NO']
const ROW = new RegExp(
  `^${BLANK}*${COLUMNS.map((column) => `(${column})`).join(`${BLANK}+`)}${BLANK}*$`,
)

/**
 * Reads one server's users from the reply of `listUsers`. Rows are split at blanks, because column
 * offsets differ between versions. Names keep their control characters, so that two names that only
 * look alike remain two users.
 * Source: CMU 3.4.4, and public transcripts of other versions.
 * @returns null if the reply shows nothing for that server
 * @throws {UnexpectedOutputError} if a row is malformed, missing or duplicated
 */
export function parseListUsers(verbatim: string, server: ServerName): HsmUser[] | null {
  const lines = sectionOf(verbatim, server)
  if (lines.length === 0) return null
  const users = lines.filter(isUserRow).map(parseRow)
  const totals = matchLines(stripControlCodes(lines.join('\n')), COUNT).map(([, count]) =>
    Number(count),
  )
  if (totals.length !== 1 || totals[0] !== users.length) {
    throw new UnexpectedOutputError(
      `listUsers shows ${users.length} users, but its total is different or missing`,
    )
  }
  const ids = new Set(users.map(({ userId }) => userId))
  const keys = new Set(users.map((user) => formatUser(user).toLowerCase()))
  if (ids.size < users.length || keys.size < users.length) {
    throw new UnexpectedOutputError('listUsers shows a user or an ID twice')
  }
  return users
}

/**
 * Tells whether a line is a row of `listUsers`. Leave rows out when searching a reply for errors,
 * because a user's name may look like an error message.
 */
export function isUserRow(line: string): boolean {
  return /^\d+\s/.test(stripControlCodes(line).trim())
}

/** Returns the lines of one server's section, from its heading up to the next server's. */
function sectionOf(verbatim: string, { serverId, label }: ServerName): string[] {
  const lines: string[] = []
  let isInside = false
  for (const line of verbatim.split('\n')) {
    const heading = HEADING.exec(stripControlCodes(line).trim())
    if (heading !== null) isInside = Number(heading[1]) === serverId && heading[2] === label
    if (isInside) lines.push(line)
  }
  return lines
}

function parseRow(line: string): HsmUser {
  const [, id, type, name, mofnPubKey, failures, mfa] = ROW.exec(line) ?? []
  if (name === undefined)
    throw new UnexpectedOutputError("a row of listUsers doesn't have the six known columns")
  return {
    userId: Number(id),
    type: type as HsmUserType,
    name,
    mofnPubKey: mofnPubKey === 'YES',
    loginFailureCount: Number(failures),
    mfa: mfa === 'YES',
    locked: null,
    inconsistent: [],
  }
}

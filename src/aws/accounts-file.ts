import { parse } from 'yaml'
import * as z from 'zod'
import { toDotPath } from 'zod/v4/core'
import { LockstepError } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import { readText } from '../host/files/decode-text.js'
import { faultOf } from '../host/files/file-error.js'
import { type Identity, isRoleArn } from './access.js'
import { parseRegion } from './regions.js'

const Account = z
  .strictObject({
    profile: z.string().min(1).exactOptional(),
    regions: z.array(z.string()).default([]),
    roleArn: z.string().refine(isRoleArn, 'Expected the ARN of a role').exactOptional(),
    externalId: z.string().min(2).exactOptional(),
  })
  .refine(({ roleArn, externalId }) => roleArn || !externalId, {
    message: 'It needs a roleArn',
    path: ['externalId'],
  })

const AccountsFile = z.strictObject({ accounts: z.array(Account).min(1) })

/** @throws {LockstepError} `ACCOUNTS_UNREADABLE`, `BAD_ACCOUNTS`, `BAD_REGION` */
export const readAccounts = async (
  file: string,
): Promise<(Identity & { regions: RegionName[] })[]> => {
  const text = await readText(file).catch((error) => {
    throw new LockstepError({ code: 'ACCOUNTS_UNREADABLE', file, fault: faultOf(error) })
  })
  const { data, error } = AccountsFile.safeParse(parseYaml(file, text), { reportInput: true })
  if (error !== undefined) {
    const [{ path, message, input }] = error.issues as [z.core.$ZodIssue]
    // A file that is only a text may be a password's.
    const isShown = path.length > 0 && typeof input !== 'object' && input !== undefined
    const value = isShown ? JSON.stringify(input) : null
    throw new LockstepError({
      code: 'BAD_ACCOUNTS',
      reason: 'schema',
      file,
      path: toDotPath(path),
      value,
      message,
    })
  }
  return data.accounts.map(({ profile = null, regions, ...role }) => ({
    profile,
    regions: regions.map((region) => parseRegion(region, { source: file })),
    ...role,
  }))
}

const parseYaml = (file: string, text: string): unknown => {
  try {
    // The parser's warnings repeat the text.
    return parse(text, { logLevel: 'error' })
  } catch (error) {
    const [first = ''] = (error as Error).message.split(/:?\n/)
    // So do its errors, between a colon, a quote or a backslash and the place.
    const message = first.replace(/(: | "| \\).*?(?= at line \d|$)/, '')
    throw new LockstepError({ code: 'BAD_ACCOUNTS', reason: 'yaml', file, message })
  }
}

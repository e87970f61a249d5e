import { parse } from 'yaml'
import * as z from 'zod'
import type { DiscoveryTarget } from '../clusters/discovery/ports.js'
import type { Advice } from '../common/errors.js'
import { OperatorError, usageError } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import { readText } from '../host/files/decode-text.js'
import { formatFileError, UnusableFile } from '../host/files/file-error.js'

const EXAMPLE = 'accounts: [{profile: prod, regions: [eu-west-1], roleArn: arn:aws:iam::111122223333:role/NAME}]'

const Account = z.strictObject({
  profile: z.string().min(1).optional(),
  regions: z.array(z.string()).optional(),
  roleArn: z
    .string()
    .regex(/^arn:aws[a-z-]*:iam::\d{12}:role\/\S+$/, 'is not the ARN of a role')
    .optional(),
  externalId: z.string().min(2).optional(),
})

const AccountsFile = z.strictObject({ accounts: z.array(Account).min(1) })

/**
 * Reads an `--accounts` file.
 * @throws {OperatorError} exit 2: `ACCOUNTS_UNREADABLE`, `BAD_ACCOUNTS` (naming the path in the file and the value)
 */
export const readAccounts = async (
  file: string,
  asRegion: (text: string) => RegionName,
): Promise<readonly DiscoveryTarget[]> => {
  const content = readYaml(file, await textOf(file))
  const { data, error } = AccountsFile.safeParse(content)
  if (error !== undefined) throw malformed(file, content, error)
  return data.accounts.map(({ profile, regions, roleArn, externalId }, index) => {
    if (externalId !== undefined && roleArn === undefined) {
      throw bad(file, `accounts[${index}].externalId is given without a roleArn`)
    }
    return {
      profile: profile ?? null,
      regions: (regions ?? []).map((region, place) =>
        checkRegion(file, `accounts[${index}].regions[${place}]`, region, asRegion),
      ),
      ...(roleArn !== undefined && { roleArn }),
      ...(externalId !== undefined && { externalId }),
    }
  })
}

const textOf = (file: string): Promise<string> =>
  readText(file).catch((error) => {
    if (error instanceof UnusableFile) throw bad(file, `it ${error.message}`)
    throw usageError('ACCOUNTS_UNREADABLE', `accounts file ${file} cannot be read: it ${formatFileError(error)}`, [
      'check the path that --accounts names',
      `it should look like: ${EXAMPLE}`,
    ])
  })

const readYaml = (file: string, text: string): unknown => {
  try {
    return parse(text, { prettyErrors: true })
  } catch (error) {
    throw bad(file, `it is not YAML: ${(error as Error).message.split('\n')[0]}`)
  }
}

const checkRegion = (
  file: string,
  path: string,
  region: string,
  asRegion: (text: string) => RegionName,
): RegionName => {
  try {
    return asRegion(region)
  } catch (error) {
    if (!(error instanceof OperatorError)) throw error
    throw bad(file, `${path}: ${error.message}`, error.next)
  }
}

const malformed = (file: string, content: unknown, error: z.ZodError): OperatorError => {
  const [first] = error.issues
  if (first === undefined) return bad(file, 'it is malformed')
  const value = first.path.reduce<unknown>(
    (at, key) => (at as Record<PropertyKey, unknown> | undefined)?.[key],
    content,
  )
  const path = first.path.reduce<string>(
    (at, key) => (typeof key === 'number' ? `${at}[${key}]` : `${at}.${String(key)}`),
    '',
  )
  return bad(
    file,
    `${path.replace(/^\./, '') || 'the file'}: ${first.message}, and it is ${JSON.stringify(value) ?? 'absent'}`,
  )
}

const bad = (file: string, what: string, next: readonly Advice[] = []): OperatorError =>
  usageError('BAD_ACCOUNTS', `accounts file ${file}: ${what}`, [...next, `it should look like: ${EXAMPLE}`])

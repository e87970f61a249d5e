import { lstat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { stringify } from 'yaml'
import { type OperatorError, usageError } from '../../common/errors.js'
import { formatFileError } from '../../host/files/file-error.js'
import { probeFolderOf, writeAtomically } from '../../host/files/write-atomically.js'
import type { FoundFamily } from './describe-found.js'
import { jsonSchema } from './family-schema.js'

/** What holds for every family, where it is known already. */
interface Known {
  readonly user?: readonly string[] | undefined
  readonly admin?: string | undefined
  readonly store?: string | undefined
}

const SCHEMA = 'lockstep.schema.json'

/** @throws {OperatorError} exit 2: `FAMILIES_EXIST`, `OUT_UNWRITABLE` */
export const requireNewFamilies = async (path: string): Promise<void> => {
  const isThere = await lstat(path).then(
    () => true,
    () => false,
  )
  if (isThere) {
    throw usageError('FAMILIES_EXIST', `${path} is there already, and is not replaced`, [
      'lockstep families list   says whether it is right',
      '--file OTHER.yaml   writes another one, to compare',
    ])
  }
  await probeFolderOf(path).catch((error) => {
    throw unwritable(path, error)
  })
}

/**
 * Writes the file, and its schema beside it.
 * @returns the path of the schema
 * @throws {OperatorError} `OUT_UNWRITABLE` (exit 2)
 */
export const writeFamilies = async (path: string, families: readonly FoundFamily[], known: Known): Promise<string> => {
  const schema = join(dirname(path), SCHEMA)
  try {
    await writeAtomically(schema, `${JSON.stringify(jsonSchema(), null, 2)}\n`, { mode: 0o644 })
    await writeAtomically(path, textOf(families, known), { mode: 0o644, exclusive: true })
  } catch (error) {
    throw unwritable(path, error)
  }
  return schema
}

const unwritable = (path: string, error: unknown): OperatorError =>
  usageError(
    'OUT_UNWRITABLE',
    `${basename(path)} cannot be written: the folder ${dirname(path)} ${formatFileError(error)}`,
    ['--file FILE   in a folder that can be written'],
  )

const textOf = (families: readonly FoundFamily[], { user, admin, store }: Known): string => {
  const line = (key: string, value: unknown, example: string) =>
    value === undefined ? `  # ${key}: ${example}` : `  ${stringify({ [key]: value }, FLOW).trimEnd()}`
  return [
    `# yaml-language-server: $schema=./${SCHEMA}`,
    '# Keys are the long names of flags; lockstep families list says what is wrong.',
    'version: 1',
    'defaults:',
    line('user', user, 'CU:app_crypto'),
    line('admin', admin, 'admin'),
    '  admin-password: prompt',
    '  new-password: generate',
    line('store', store, 'file:/secure/credentials.age'),
    '  every: 90d',
    'families:',
    ...families.flatMap(({ name, source, destinations }) => [
      `  ${name}:`,
      `    source: ${source}`,
      ...(destinations.length === 0 ? [] : ['    destination:', ...destinations.map((one) => `      - ${one}`)]),
    ]),
    '',
  ].join('\n')
}

const FLOW = { collectionStyle: 'flow' } as const

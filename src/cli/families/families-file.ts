import { dirname, resolve } from 'node:path'
import type * as z from 'zod'
import { type OperatorError, usageError } from '../../common/errors.js'
import { readText } from '../../host/files/decode-text.js'
import { formatFileError } from '../../host/files/file-error.js'
import { type Fault, type Place, readYamlDocument } from '../../host/files/yaml-document.js'

/** A families file as it was read. */
export interface FamiliesText<T> {
  readonly path: string
  /** What relative paths in it are relative to. */
  readonly folder: string
  readonly value: T
  /** `lockstep.yaml:7:5`, for messages. */
  readonly whereIs: (path: readonly PropertyKey[]) => string
}

/** How many faults are named at once. */
const SHOWN = 10

/**
 * Reads a families file.
 * @param suggest what may have been meant by a key that does not exist
 * @throws {OperatorError} exit 2: `FAMILIES_MISSING`, `FAMILIES_UNREADABLE`, `BAD_FAMILIES`
 */
export const readFamiliesFile = async <T extends z.ZodType>(
  path: string,
  schema: T,
  suggest: (unknown: NonNullable<Fault['unknown']>) => readonly string[],
): Promise<FamiliesText<z.output<T>>> => {
  const read = readYamlDocument(await textOf(path), schema)
  const show = ({ line, column }: Place) => `${path}:${line}:${column}`
  if ('faults' in read) throw malformed(read.faults, show, suggest)
  return { path, folder: dirname(resolve(path)), value: read.value, whereIs: (key) => show(read.placeOf(key)) }
}

const textOf = (path: string): Promise<string> =>
  readText(path).catch((error) => {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT'
    throw usageError(isMissing ? 'FAMILIES_MISSING' : 'FAMILIES_UNREADABLE', `${path} ${formatFileError(error)}`, [
      ...(isMissing ? ['lockstep families init   writes one from the clusters that AWS reports'] : []),
      '--file FILE or LOCKSTEP_FILE says where it is',
    ])
  })

const malformed = (
  faults: readonly [Fault, ...Fault[]],
  show: (place: Place) => string,
  suggest: (unknown: NonNullable<Fault['unknown']>) => readonly string[],
): OperatorError => {
  const lines = faults.slice(0, SHOWN).map((fault) => {
    const meant = fault.unknown === undefined ? [] : suggest(fault.unknown)
    const perhaps = meant.length === 0 ? '' : `; did you mean ${meant.join(' or ')}?`
    return `${show(fault)} ${fault.key === '' ? 'it' : fault.key}: ${fault.message}${perhaps}`
  })
  const more = faults.length > SHOWN ? [`and ${faults.length - SHOWN} more`] : []
  return usageError('BAD_FAMILIES', [...lines, ...more].join('; '), [...new Set(faults.flatMap(({ next }) => next))])
}

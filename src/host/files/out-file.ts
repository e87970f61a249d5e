import { dirname } from 'node:path'
import { type OperatorError, usageError } from '../../common/errors.js'
import { formatFileError } from './file-error.js'
import { requireReplaceable, type Written } from './replaceable.js'
import { type AtomicWrite, type Content, probeFolderOf, writeAtomically } from './write-atomically.js'

/**
 * Makes sure that a file can be written where `--out` says, before the work begins.
 * @throws {OperatorError} `OUT_UNWRITABLE` (exit 2)
 */
export const requireOut = async (path: string, written: Written): Promise<void> => {
  await requireOwnKind(path, written)
  await probeFolderOf(path).catch((error) => {
    throw outUnwritable(path, `the folder ${dirname(path)} ${formatFileError(error)}`)
  })
}

/**
 * Makes sure that an existing file may be replaced, and that the extension fits the content.
 * @throws {OperatorError} `OUT_UNWRITABLE` (exit 2)
 */
export const requireOwnKind = async (path: string, written: Written): Promise<void> => {
  const [own, foreign] = [ENDINGS[written], FOREIGN.exec(path)?.[0]]
  if (own !== undefined && foreign !== undefined) {
    throw outUnwritable(path, `it would be no ${foreign.toLowerCase()}; end its name in ${own}`)
  }
  await requireReplaceable(path, written).catch((error) => {
    throw outUnwritable(path, `it ${formatFileError(error)}`)
  })
}

/** Endings of what people ask for, and no command writes. */
const FOREIGN = /\.(pdf|docx?|xlsx?|zip|gz|tgz)$/i

const ENDINGS: Partial<Record<Written, string>> = {
  plan: '.json',
  bundle: '.tar',
  report: '.html, which a browser prints as PDF',
}

/**
 * Writes what `--out` asks for, whole or not at all.
 * @throws {OperatorError} `OUT_UNWRITABLE` (exit 2)
 */
export const writeOut = async (path: string, content: Content, how: AtomicWrite): Promise<void> => {
  try {
    await writeAtomically(path, content, how)
  } catch (error) {
    throw outUnwritable(path, `it or its folder ${formatFileError(error)}`)
  }
}

/** @param why continues `… cannot be written:` */
const outUnwritable = (path: string, why: string): OperatorError =>
  usageError('OUT_UNWRITABLE', `${path} cannot be written: ${why}`, [
    'name a file in a folder that exists and can be written with --out',
    '--out -   for stdout',
  ])

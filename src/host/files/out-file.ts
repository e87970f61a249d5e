import type { Stats } from 'node:fs'
import { type OperatorError, usageError } from '../../common/errors.js'
import { formatWriteError } from './file-error.js'
import {
  type AtomicWrite,
  type Content,
  probeFolderOf,
  requireReplaceable,
  type Written,
  writeAtomically,
} from './write-atomically.js'

/** Operators ask for these, but no command writes them. */
const UNSUPPORTED = /\.(pdf|docx?|xlsx?|zip|gz|tgz)$/i

const EXTENSIONS: Partial<Record<Written, string>> = {
  plan: '.json',
  bundle: '.tar',
  report: '.html',
}

/**
 * Checks that `--out` can be written, before the work begins.
 * @throws {OperatorError} `OUT_UNWRITABLE`
 */
export const requireOut = async (path: string, written: Written): Promise<void> => {
  await requireOwnKind(path, written)
  await probeFolderOf(path).catch((error) => Promise.reject(unwritable(path, error)))
}

/**
 * Checks that the extension fits the content, and that an existing file may be replaced.
 * @returns that file, or null if there is none
 * @throws {OperatorError} `OUT_UNWRITABLE`
 */
export const requireOwnKind = async (path: string, written: Written): Promise<Stats | null> => {
  const [extension, asked] = [EXTENSIONS[written], UNSUPPORTED.exec(path)?.[0]]
  if (extension !== undefined && asked !== undefined) {
    throw usageError(
      'OUT_UNWRITABLE',
      `can't write ${path}: lockstep doesn't write ${asked.toLowerCase()} files`,
      [
        {
          text: `Write a ${extension} file instead`,
          flags: { out: path.replace(UNSUPPORTED, extension) },
        },
      ],
    )
  }
  return requireReplaceable(path, written).catch((error) => Promise.reject(unwritable(path, error)))
}

/** @throws {OperatorError} `OUT_UNWRITABLE` */
export const writeOut = (path: string, content: Content, options: AtomicWrite): Promise<void> =>
  writeAtomically(path, content, options).catch((error) => Promise.reject(unwritable(path, error)))

const unwritable = (path: string, error: unknown): OperatorError =>
  usageError('OUT_UNWRITABLE', formatWriteError(path, error), [
    'Choose another file for --out.',
    { text: 'Or print it', flags: { out: '-' } },
  ])

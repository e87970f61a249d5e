import type { Stats } from 'node:fs'
import { LockstepError } from '../../common/errors.js'
import { faultOf } from './file-error.js'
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
  runbook: '.md',
  bundle: '.tar',
  report: '.html',
  check: '.html',
}

/**
 * Checks that a command's file can be written, before the work begins.
 * @throws {LockstepError} `OUT_UNWRITABLE`
 */
export const requireOut = async (path: string, written: Written): Promise<void> => {
  await requireOwnKind(path, written)
  await probeFolderOf(path).catch((error) => Promise.reject(unwritable(path, error)))
}

/**
 * Checks that the extension fits the content, and that an existing file may be replaced.
 * @returns that file, or null if there is none
 * @throws {LockstepError} `OUT_UNWRITABLE`
 */
export const requireOwnKind = async (path: string, written: Written): Promise<Stats | null> => {
  const [extension, asked] = [EXTENSIONS[written], UNSUPPORTED.exec(path)?.[0]]
  if (extension !== undefined && asked !== undefined) {
    throw new LockstepError({ code: 'OUT_UNWRITABLE', reason: 'extension', path, asked, extension })
  }
  return requireReplaceable(path, written).catch((error) => Promise.reject(unwritable(path, error)))
}

/** @throws {LockstepError} `OUT_UNWRITABLE` */
export const writeOut = (path: string, content: Content, options: AtomicWrite): Promise<void> =>
  writeAtomically(path, content, options).catch((error) => Promise.reject(unwritable(path, error)))

const unwritable = (path: string, error: unknown): LockstepError =>
  new LockstepError({ code: 'OUT_UNWRITABLE', reason: 'file', path, fault: faultOf(error) })

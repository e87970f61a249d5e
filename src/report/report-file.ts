import { requireOwnKind, writeOut } from '../adapters/files/out-file.js'

/**
 * Replaces only a file of the same kind. Nothing in it is secret, so the umask decides who may read it.
 * @throws {OperatorError} `OUT_UNWRITABLE` (exit 2)
 */
export const writeReport = async (path: string, content: string | Buffer, kind: 'report' | 'bundle'): Promise<void> => {
  await requireOwnKind(path, kind)
  await writeOut(path, content, { mode: 0o666, written: kind })
}

import type { FileFault } from '../../common/problems/host.js'

/** The file is there, but isn't what's needed. Who catches this knows what the file is for. */
export class UnusableFile extends Error {
  override readonly name = 'UnusableFile'

  constructor(readonly fault: FileFault) {
    super(fault.kind)
  }
}

/** What a problem keeps of an error of the file system. */
export const faultOf = (error: unknown): FileFault => {
  if (error instanceof UnusableFile) return error.fault
  const { code = 'an unknown error', syscall = 'access' } = error as NodeJS.ErrnoException
  return { kind: 'system', errno: code, syscall }
}

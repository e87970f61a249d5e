import { closeSync, writeFileSync } from 'node:fs'
import { LockstepError } from '../common/errors.js'
import { atExit } from '../host/at-exit.js'
import { faultOf } from '../host/files/file-error.js'
import { openStream } from '../host/files/open-file.js'
import { requireReplaceable } from '../host/files/write-atomically.js'
import { Transcript } from '../hsm/transcript/transcript.js'
import { formatFault } from './catalog/file-faults.js'
import type { Output } from './output.js'

/** The file of `--transcript`. */
export interface TranscriptFile {
  readonly transcript: Transcript
  /** Writes it. If the process exits first, that writes it. It never throws. */
  close(): void
}

/**
 * It appends, because printed commands repeat the flag, and the first failure matters most.
 * @throws {LockstepError} `TRANSCRIPT_UNWRITABLE`
 */
export const openTranscriptFile = async (
  path: string,
  { line, note }: Pick<Output, 'line' | 'note'>,
): Promise<TranscriptFile> => {
  const fd = await open(path)
  const transcript = new Transcript()
  const close = () => {
    cancel()
    try {
      writeFileSync(fd, transcript.format(`${line.command}, exit code ${process.exitCode ?? 0}`))
      closeSync(fd)
      note(`Wrote the dialog with AWS's utility to ${path}. Read it before you share it.`)
    } catch (error) {
      note(`Warning: the transcript is incomplete: ${path} ${formatFault(faultOf(error))}`)
    }
  }
  const cancel = atExit(close)
  return { transcript, close }
}

const open = async (path: string): Promise<number> => {
  try {
    await requireReplaceable(path, 'transcript')
    return openStream(path)
  } catch (error) {
    throw new LockstepError({ code: 'TRANSCRIPT_UNWRITABLE', path, fault: faultOf(error) })
  }
}

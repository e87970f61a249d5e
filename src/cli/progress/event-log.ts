import { closeSync, fstatSync, writeFileSync } from 'node:fs'
import { Socket } from 'node:net'
import { dirname } from 'node:path'
import { usageError } from '../../common/errors.js'
import { formatFileError } from '../../host/files/file-error.js'
import { openStream } from '../../host/files/open-file.js'

/** How long the reader of a pipe has for the last lines. */
const LAST_LINES_MS = 2_000

/** Writes JSON Lines. It never blocks on a slow reader, and never throws. */
export interface EventLog {
  write(value: object): void
  close(): Promise<void>
}

/**
 * @param path a file to append to, a named pipe that has a reader, or `-` for stdout
 * @param onLost called once if lines can't be written any more
 * @throws {OperatorError} `EVENTS_UNWRITABLE` (exit 2)
 */
export const openEventLog = (path: string, onLost: (reason: string) => void): EventLog => {
  const lineOf = (value: object) => `${JSON.stringify(value)}\n`
  if (path === '-')
    return { write: (value) => void process.stdout.write(lineOf(value)), close: async () => {} }

  const fd = open(path)
  let isLost = false
  const giveUp = (reason: string) => {
    if (!isLost) onLost(reason)
    isLost = true
  }
  if (!fstatSync(fd).isFIFO()) {
    const write = (value: object) => {
      try {
        if (!isLost) writeFileSync(fd, lineOf(value))
      } catch (error) {
        giveUp(`it ${formatFileError(error)}`)
      }
    }
    return { write, close: async () => closeSync(fd) }
  }

  const pipe = new Socket({ fd, readable: false }).on('error', () =>
    giveUp('its reader has closed it'),
  )
  const closed = new Promise((resolve) => pipe.once('close', resolve))
  return {
    write: (value) => void pipe.write(lineOf(value)),
    close: async () => {
      const timer = setTimeout(() => {
        giveUp('its reader is too slow')
        pipe.destroy()
      }, LAST_LINES_MS)
      pipe.destroySoon()
      await closed
      clearTimeout(timer)
    },
  }
}

const open = (path: string): number => {
  try {
    return openStream(path)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    const subject = code === 'ENOENT' ? `the folder ${dirname(path)}` : 'it'
    const reason = code === 'ENXIO' ? 'it has no reader' : `${subject} ${formatFileError(error)}`
    throw usageError('EVENTS_UNWRITABLE', `can't write --events ${path}: ${reason}`, [
      'Name a file that you can write, or - for stdout.',
    ])
  }
}

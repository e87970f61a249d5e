import { closeSync, fstatSync, writeFileSync } from 'node:fs'
import { Socket } from 'node:net'
import { LockstepError } from '../../common/errors.js'
import { faultOf } from '../../host/files/file-error.js'
import { openStream } from '../../host/files/open-file.js'
import { formatFault } from '../catalog/file-faults.js'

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
 * @throws {LockstepError} `EVENTS_UNWRITABLE`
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
        giveUp(`it ${formatFault(faultOf(error))}`)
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
    throw new LockstepError({ code: 'EVENTS_UNWRITABLE', path, fault: faultOf(error) })
  }
}

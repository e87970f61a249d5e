import { closeSync } from 'node:fs'
import { isatty } from 'node:tty'
import { widthOf } from './style.js'

/** The first write error of each stream. */
const failures = new Map<NodeJS.WriteStream, NodeJS.ErrnoException>()
let isWorkDone = false

/**
 * Records write errors (a closed pipe or terminal, a full disk), which would otherwise end the
 * program in the middle of its work. It removes oclif's listeners, which throw.
 */
const surviveLostOutput = (): void => {
  for (const stream of [process.stdout, process.stderr]) {
    stream.removeAllListeners('error')
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (!failures.has(stream)) failures.set(stream, error)
    })
  }
}

const USUAL_ROWS = 24

/** Makes stdout and stderr safe to use if they get closed, or are terminals without a size. */
export const prepareStreams = (): void => {
  surviveLostOutput()
  for (const stream of [process.stdout, process.stderr].filter(({ isTTY }) => isTTY)) {
    // listr2 and inquirer read the size themselves, and would take 0 literally.
    const setSize = () =>
      Object.assign(stream, { columns: widthOf(stream), rows: stream.rows || USUAL_ROWS })
    setSize().on('resize', setSize)
  }
  // At exit, Node restores its terminals, and aborts if one of them is gone.
  const terminals = [0, 1, 2].filter((fd) => isatty(fd))
  if (terminals.length === 0) return
  process.on('exit', () => {
    for (const fd of terminals) if (!isatty(fd)) closeSync(fd)
  })
}

const flush = (stream: NodeJS.WriteStream): Promise<void> =>
  new Promise((resolve) => stream.write('', () => resolve()))

/** The command has changed something, so it keeps its exit code even if its output is lost. */
export const noteWorkDone = (): void => {
  isWorkDone = true
}

/**
 * Waits until all output is written.
 * @returns the problem if stdout has lost some; a closed pipe is none
 */
export const flushOutput = async () => {
  for (const stream of [process.stdout, process.stderr])
    if (stream.writableLength > 0) await flush(stream)
  // A stream reports its error a moment after the write.
  await new Promise((resolve) => setImmediate(resolve))
  const failure = failures.get(process.stdout)
  if (failure === undefined || failure.code === 'EPIPE') return null
  return { code: 'OUTPUT_UNWRITABLE', detail: failure.message, isWorkDone } as const
}

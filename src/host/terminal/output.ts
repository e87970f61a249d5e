import { closeSync } from 'node:fs'
import { isatty } from 'node:tty'
import { EXIT } from '../../common/errors.js'

/** Why a stream could not be written, when that happened first. */
const failures = new Map<NodeJS.WriteStream, NodeJS.ErrnoException>()
let isWorkDone = false

/**
 * Records write errors (a closed pipe or terminal, a full disk), which would otherwise end the program in the middle of its
 * work. It removes oclif's listeners, which throw.
 */
export const surviveLostOutput = (): void => {
  for (const stream of [process.stdout, process.stderr]) {
    stream.removeAllListeners('error')
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (!failures.has(stream)) failures.set(stream, error)
    })
  }
}

/**
 * Lets the program end with its own exit code after its terminal was closed: Node sets the terminal back to what it was
 * when it ends, and aborts where it cannot.
 */
export const surviveLostTerminal = (): void => {
  const terminals = [0, 1, 2].filter((fd) => isatty(fd))
  if (terminals.length === 0) return
  process.on('exit', () => {
    for (const fd of terminals) if (!isatty(fd)) closeSync(fd)
  })
}

/** Whether a write to the stream has failed. */
export const isLost = (stream: NodeJS.WriteStream): boolean => failures.has(stream)

/** The document that is still being written. */
let underWay: Promise<void> = Promise.resolve()

/**
 * Writes a document to standard output; at once as far as it is taken, and the rest as it is asked for, so that it is never
 * held as a whole. `leave` waits for that.
 */
export const writePieces = (pieces: Iterable<string>): void => {
  underWay = writeEach(pieces)
}

const writeEach = async (pieces: Iterable<string>): Promise<void> => {
  for (const piece of pieces) {
    if (isLost(process.stdout)) return
    process.stdout.write(piece)
    if (process.stdout.writableLength > 0) await hasLeft(process.stdout)
  }
}

/** Everything that was written to the stream has left, or is lost. */
const hasLeft = (stream: NodeJS.WriteStream): Promise<void> =>
  new Promise((resolve) => stream.write('', () => resolve()))

/** Something was done beside answering: the exit code is that of the work, whether or not the words about it arrive. */
export const noteWorkDone = (): void => {
  isWorkDone = true
}

/**
 * Ends the program once everything that was written has left. A closed pipe isn't an error; an answer that was lost
 * in another way is no success of a command that does nothing but answer.
 */
export const leave = async (): Promise<never> => {
  await underWay
  for (const stream of [process.stdout, process.stderr]) if (stream.writableLength > 0) await hasLeft(stream)
  // A stream tells of its failure a moment after the write.
  await new Promise((resolve) => setImmediate(resolve))
  const failure = failures.get(process.stdout)
  if (failure === undefined || failure.code === 'EPIPE') process.exit()
  const done = isWorkDone ? '; what was asked for is done: lockstep rotate status' : ''
  process.stderr.write(`Error: standard output cannot be written: ${failure.message}${done}\nCode: OUTPUT_UNWRITABLE\n`)
  process.exit(process.exitCode || (isWorkDone ? EXIT.done : EXIT.unexpected))
}

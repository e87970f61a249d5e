import { open } from 'node:fs/promises'

const LINE_FEED = 0x0a
const CHUNK_BYTES = 256 * 1024

/**
 * Calls `onLine` for each complete line of a file, without its line end. The bytes are valid only during the call.
 * @returns the length of the complete lines, and of what follows the last line end
 */
export const readLines = async (
  path: string,
  onLine: (line: Buffer) => void,
): Promise<{ readonly bytes: number; readonly tornBytes: number }> => {
  const file = await open(path)
  try {
    let buffer = Buffer.allocUnsafe(CHUNK_BYTES)
    let bytes = 0
    let tornBytes = 0
    for (;;) {
      if (tornBytes === buffer.length) buffer = Buffer.concat([buffer], 2 * buffer.length)
      const { bytesRead } = await file.read(buffer, tornBytes, buffer.length - tornBytes)
      if (bytesRead === 0) return { bytes, tornBytes }
      const chunk = buffer.subarray(0, tornBytes + bytesRead)
      let start = 0
      for (let end = chunk.indexOf(LINE_FEED, tornBytes); end >= 0; end = chunk.indexOf(LINE_FEED, start)) {
        onLine(chunk.subarray(start, end))
        start = end + 1
      }
      bytes += start
      tornBytes = chunk.length - start
      chunk.copyWithin(0, start)
    }
  } finally {
    await file.close()
  }
}

/** Does something while this process takes its streams for a terminal of that width. */
export const asTerminal = async <T>(columns: number, work: () => Promise<T>): Promise<T> => {
  const streams = [process.stdin, process.stdout, process.stderr]
  const before = streams.map((stream) => ({ isTTY: stream.isTTY, columns: (stream as { columns?: number }).columns }))
  for (const stream of streams) Object.assign(stream, { isTTY: true, columns })
  process.stdin.setRawMode ??= () => process.stdin
  try {
    return await work()
  } finally {
    for (const [index, stream] of streams.entries()) Object.assign(stream, before[index])
  }
}

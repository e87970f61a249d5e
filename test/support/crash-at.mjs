// Preloaded with `node --import`: stops the program at one point. CRASH_AT is `WHEN WHAT`.
//   before, inside or after LINE   of the journal; LINE is an event type, or counts this command's lines from 1
//   full LINE                      the disk is full in the middle of the line
//   before or after store N        the N-th write to Secrets Manager; `before` loses the request
//   before lock                    the first write to the lock table
//   after read N                   the answer to the N-th DescribeSecret since the first line or write
// The program is killed there. With CRASH_SLEEP_MS it gets SIGSTOP instead, and on waking its clock is that far ahead.
// The file CRASH_LOG gets a line for each point that it passes.
import { appendFileSync } from 'node:fs'
import files from 'node:fs/promises'
import http from 'node:http'
import { syncBuiltinESMExports } from 'node:module'

let counts = { line: 0, store: 0, read: 0 }
let sleptMs = null
// A worker runs one command after another.
process.on('exit', () => {
  counts = { line: 0, store: 0, read: 0 }
  sleptMs = null
})

const log = (text) => process.env.CRASH_LOG && appendFileSync(process.env.CRASH_LOG, `${text}\n`)
const wanted = () => (sleptMs === null ? (process.env.CRASH_AT ?? '') : '')

const stop = () => {
  if (!process.env.CRASH_SLEEP_MS) process.kill(process.pid, 'SIGKILL')
  log(`asleep ${process.pid}`)
  process.kill(process.pid, 'SIGSTOP')
  sleptMs = Number(process.env.CRASH_SLEEP_MS)
}

const now = (
  (real) => () =>
    real() + (sleptMs ?? 0)
)(Date.now)
globalThis.Date = new Proxy(Date, {
  construct: (RealDate, args) => new RealDate(...(args.length > 0 ? args : [now()])),
  get: (RealDate, key) => (key === 'now' ? now : RealDate[key]),
})

const isWanted = (line) => {
  const { type } = JSON.parse(line).event
  log(`line ${++counts.line} ${type}`)
  // The number of points can vary with timing, so a run that gets to its last line stops there.
  return (
    wanted() !== '' &&
    ([String(counts.line), type].includes(wanted().replace(/^\w+ /, '')) || type === 'stopped')
  )
}

const { open } = files
files.open = async (path, ...rest) => {
  const file = await open(path, ...rest)
  if (!String(path).endsWith('.jsonl')) return file
  const append = file.appendFile.bind(file)
  file.appendFile = async (data) => {
    // Several lines may share one write.
    const lines = String(data).split(/(?<=\n)/)
    const index = lines.findIndex(isWanted)
    if (index < 0) return append(data)
    const [when] = wanted().split(' ')
    const part = { before: 0, after: 1 }[when] ?? 0.5
    const written =
      lines.slice(0, index).join('') + lines[index].slice(0, lines[index].length * part)
    await append(written)
    if (when === 'full')
      throw Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' })
    stop()
    await append(String(data).slice(written.length))
  }
  return file
}

const CALLS = { PutSecretValue: 'store', UpdateSecretVersionStage: 'store', DescribeSecret: 'read' }

const { request } = http
http.request = (options, ...rest) => {
  const action = options.headers?.['x-amz-target']?.split('.')[1]
  if (action === 'UpdateItem' && wanted() === 'before lock') stop()
  const kind = CALLS[action]
  if (kind === undefined || (kind === 'read' && counts.line + counts.store === 0))
    return request(options, ...rest)
  const point = `${kind} ${++counts[kind]}`
  if (wanted() === `before ${point}`) {
    stop()
    // Nothing listens there, so the SDK sends it again.
    return request({ ...options, port: 1 }, ...rest)
  }
  const mark = sleptMs === null ? '' : ' awake'
  return request(options, ...rest).prependOnceListener('response', ({ statusCode }) => {
    log(`${point} ${action} ${statusCode}${mark}`)
    if (wanted() === `after ${point}`) stop()
  })
}
syncBuiltinESMExports()

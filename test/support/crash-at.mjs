// Preloaded with `node --import`: fails at one line of the journal. CRASH_AT is `HOW LINE`.
//   HOW   before, inside, after: SIGKILL there; full: the disk is full in the middle of the line
//   LINE  an event type, or a number that counts this process's lines from 1
import files from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'

const [how, wanted] = process.env.CRASH_AT.split(' ')
let count = 0

// The number of lines can vary with timing, so a run that gets to its last line fails there.
const isWanted = (line) => [String(++count), JSON.parse(line).event.type].includes(wanted) || line.includes('"stopped"')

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
    const part = { before: 0, after: 1 }[how] ?? 0.5
    await append(lines.slice(0, index).join('') + lines[index].slice(0, lines[index].length * part))
    if (how !== 'full') process.kill(process.pid, 'SIGKILL')
    throw Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' })
  }
  return file
}
syncBuiltinESMExports()

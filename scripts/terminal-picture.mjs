// npm run picture: runs a rotation and a check in a terminal, against the simulator, and draws that
// terminal's screen as docs/terminal.svg.
import { execSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { spawn } from '@lydell/node-pty'
import headless from '@xterm/headless'
import { practice, root, WITH_REPLICAS } from './practice.mjs'

const COMMANDS = ['lockstep rotate start payments', 'lockstep check payments']
const SIZE = { cols: 88, rows: 100 }

// These are in pixels.
const CELL = { width: 8.4, height: 19 }
const MARGIN = 20

const BACKGROUND = '#14181f'
const FOREGROUND = '#e4e8ee'
/** These are in the order of the eight ANSI colors. */
const COLORS = [
  '#98a1ad',
  '#ff8078',
  '#5fd07f',
  '#e6bd52',
  '#74b2ff',
  '#d0a5ff',
  '#5cd0d8',
  FOREGROUND,
]

/** Runs a command on the terminal, and answers its question with yes. */
const type = (terminal, command, { cwd, env }) =>
  new Promise((resolve, reject) => {
    terminal.write(`\r\n\x1b[34m$\x1b[0m \x1b[1m${command}\x1b[0m\r\n`)
    const { CI, NO_COLOR, ...colored } = env
    const shell = spawn('sh', ['-c', command], {
      ...SIZE,
      name: 'xterm-256color',
      cwd,
      env: { ...colored, LANG: 'C.UTF-8' },
    })
    let output = ''
    shell.onData((text) => {
      terminal.write(text)
      const wasAsked = output.includes('(y/N)')
      output += text
      if (!wasAsked && output.includes('(y/N)')) shell.write('y\r')
    })
    shell.onExit(({ exitCode }) => {
      if (exitCode === 0) terminal.write('', resolve)
      else reject(new Error(`${command} exited with ${exitCode}:\n${output}`))
    })
  })

const styleOf = (cell) =>
  [
    cell.isFgPalette() ? ` fill="${COLORS[cell.getFgColor() % 8]}"` : '',
    cell.isBold() ? ' font-weight="bold"' : '',
    cell.isDim() ? ' fill-opacity=".65"' : '',
  ].join('')

/** Each word gets its own place, so that columns line up in whatever font the reader has. */
const drawLine = (line, row) => {
  const words = [...line.translateToString().matchAll(/\S+/g)].map(({ 0: word, index }) => {
    const x = (MARGIN + index * CELL.width).toFixed(1)
    const text = word.replaceAll('&', '&amp;').replaceAll('<', '&lt;')
    return `<tspan x="${x}"${styleOf(line.getCell(index))}>${text}</tspan>`
  })
  return `<text y="${MARGIN + (row + 0.75) * CELL.height}">${words.join(' ')}</text>`
}

const draw = (screen) => {
  // The first line is empty.
  const lines = Array.from({ length: screen.baseY + screen.cursorY - 1 }, (_, row) =>
    screen.getLine(row + 1),
  )
  const width = 2 * MARGIN + SIZE.cols * CELL.width
  const height = 2 * MARGIN + lines.length * CELL.height
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}">
<title>${COMMANDS.join('; ')}</title>
<rect width="100%" height="100%" rx="8" fill="${BACKGROUND}"/>
<g fill="${FOREGROUND}" font-size="14" font-family="Menlo, 'DejaVu Sans Mono', Consolas, monospace">
${lines.map(drawLine).join('\n')}
</g>
</svg>
`
}

await practice('drill', WITH_REPLICAS, async (place) => {
  execSync('lockstep doctor payments', place)
  const terminal = new headless.Terminal({ ...SIZE, allowProposedApi: true })
  for (const command of COMMANDS) await type(terminal, command, place)
  writeFileSync(join(root, 'docs/terminal.svg'), draw(terminal.buffer.active))
})

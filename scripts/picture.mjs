// npm run picture: rotates a password on the simulator, and draws the screen as docs/terminal.svg.
import { writeFileSync } from 'node:fs'
import { spawn } from '@lydell/node-pty'
import headless from '@xterm/headless'

const COMMAND = 'lockstep rotate start payments'
const SIZE = { cols: 92, rows: 100 }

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

writeFileSync('docs/terminal.svg', draw(await runCommand()))

/** Runs the command on a terminal, answers its question with yes, and returns the screen. */
async function runCommand() {
  const terminal = new headless.Terminal({ ...SIZE, allowProposedApi: true })
  terminal.write(`\x1b[34m$\x1b[0m \x1b[1m${COMMAND}\x1b[0m\r\n`)
  const shell = spawn('bash', ['-ec', `source scripts/sandbox.sh; ${COMMAND}`], {
    ...SIZE,
    name: 'xterm-256color',
    env: { PATH: process.env.PATH, LANG: 'C.UTF-8' },
  })
  let output = ''
  shell.onData((text) => {
    terminal.write(text)
    const wasAsked = output.includes('(y/N)')
    output += text
    if (!wasAsked && output.includes('(y/N)')) shell.write('y\r')
  })
  const { exitCode } = await new Promise((resolve) => shell.onExit(resolve))
  if (exitCode !== 0) throw new Error(`${COMMAND} exited with ${exitCode}:\n${output}`)
  await new Promise((resolve) => terminal.write('', resolve))
  return terminal.buffer.active
}

function styleOf(cell) {
  return [
    cell.isFgPalette() ? ` fill="${COLORS[cell.getFgColor() % 8]}"` : '',
    cell.isBold() ? ' font-weight="bold"' : '',
    cell.isDim() ? ' fill-opacity=".65"' : '',
  ].join('')
}

/** Each word gets its own place, so that columns line up in whatever font the reader has. */
function drawLine(line, row) {
  const words = [...line.translateToString().matchAll(/\S+/g)].map(({ 0: word, index }) => {
    const x = (MARGIN + index * CELL.width).toFixed(1)
    const text = word.replaceAll('&', '&amp;').replaceAll('<', '&lt;')
    return `<tspan x="${x}"${styleOf(line.getCell(index))}>${text}</tspan>`
  })
  return `<text y="${MARGIN + (row + 0.75) * CELL.height}">${words.join(' ')}</text>`
}

function draw(screen) {
  const lines = Array.from({ length: screen.cursorY }, (_, row) => screen.getLine(row))
  const width = 2 * MARGIN + SIZE.cols * CELL.width
  const height = 2 * MARGIN + lines.length * CELL.height
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}">
<title>${COMMAND}</title>
<rect width="100%" height="100%" rx="8" fill="${BACKGROUND}"/>
<g fill="${FOREGROUND}" font-size="14" font-family="Menlo, 'DejaVu Sans Mono', Consolas, monospace">
${lines.map(drawLine).join('\n')}
</g>
</svg>
`
}

// npm run picture: follows the README on the simulator, and draws its rotation into the given SVG
// file.
import { readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { spawn } from '@lydell/node-pty'
import headless from '@xterm/headless'

const COMMAND = 'lockstep rotate start payments'
/** The README's commands from `init` to the rotation. */
const SETUP_COMMANDS = [...readFileSync('README.md', 'utf8').matchAll(/^```sh\n(.*?)^```$/gms)]
  .map(([, block]) => block)
  .join('')
  .match(new RegExp(`^lockstep init .*?(?=^${COMMAND})`, 'ms'))[0]
const SETUP = `source scripts/enter-sandbox.sh first-rotation
{ ${SETUP_COMMANDS.replace('\n', ' --yes\n')} } &> /dev/null`
/** The questions of the rotation in their order, each with its answer. */
const ANSWERS = [
  ['(y/N)', 'y'],
  ['password of admin', 'TEST-officer-1'],
]
const SIZE = { cols: 80, rows: 100 }

const CELL_PX = { width: 8.4, height: 19 }
const MARGIN_PX = 24

const BACKGROUND = '#14181f'
const BORDER = '#3d444d'
const FOREGROUND = '#e4e8ee'
const ANSI_COLORS = [
  '#98a1ad',
  '#ff8078',
  '#5fd07f',
  '#e6bd52',
  '#74b2ff',
  '#d0a5ff',
  '#5cd0d8',
  FOREGROUND,
]

writeFileSync(process.argv[2], drawScreen(await runCommand()))

/** Runs the command on a terminal, answers its questions, and returns the screen. */
async function runCommand() {
  const terminal = new headless.Terminal({ ...SIZE, allowProposedApi: true })
  terminal.write(`\x1b[1;34m$ ${COMMAND}\x1b[0m\r\n\r\n`)
  const shell = spawn('bash', ['-ec', `${SETUP}; ${COMMAND}`], {
    ...SIZE,
    name: 'xterm-256color',
    env: { PATH: process.env.PATH, TMPDIR: tmpdir(), LANG: 'C.UTF-8' },
  })
  const pendingAnswers = [...ANSWERS]
  let output = ''
  shell.onData((text) => {
    terminal.write(text)
    output += text
    if (pendingAnswers.length > 0 && output.includes(pendingAnswers[0][0]))
      shell.write(`${pendingAnswers.shift()[1]}\r`)
  })
  const { exitCode } = await new Promise((resolve) => shell.onExit(resolve))
  if (exitCode !== 0) throw new Error(`${COMMAND} or its setup exited with ${exitCode}:\n${output}`)
  // The terminal parses its input later, and calls back once it has caught up.
  await new Promise((resolve) => terminal.write('', resolve))
  return terminal.buffer.active
}

/** Returns the lines above the cursor as SVG. The border sets them off from a dark page. */
function drawScreen(screen) {
  const lines = Array.from({ length: screen.cursorY }, (_, row) => screen.getLine(row))
  const width = 2 * MARGIN_PX + SIZE.cols * CELL_PX.width
  const height = 2 * MARGIN_PX + lines.length * CELL_PX.height
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}">
<title>${COMMAND}</title>
<rect x=".5" y=".5" width="${width - 1}" height="${height - 1}" rx="8" fill="${BACKGROUND}" stroke="${BORDER}"/>
<g fill="${FOREGROUND}" font-size="14" font-family="Menlo, 'DejaVu Sans Mono', Consolas, monospace">
${lines.map(drawLine).join('\n')}
</g>
</svg>
`
}

/**
 * Returns one line as SVG. Each word gets its own position, so that columns line up in whatever
 * font the reader has.
 */
function drawLine(line, row) {
  const words = [...line.translateToString().matchAll(/\S+/g)].map((match) => {
    const x = (MARGIN_PX + match.index * CELL_PX.width).toFixed(1)
    const text = match[0].replaceAll('&', '&amp;').replaceAll('<', '&lt;')
    return `<tspan x="${x}"${styleOf(line.getCell(match.index))}>${text}</tspan>`
  })
  const baseline = MARGIN_PX + (row + 0.75) * CELL_PX.height
  return `<text y="${baseline}">${words.join(' ')}</text>`
}

/** Returns the SVG attributes for a cell's color and weight. */
function styleOf(cell) {
  return [
    cell.isFgPalette() ? ` fill="${ANSI_COLORS[cell.getFgColor() % ANSI_COLORS.length]}"` : '',
    cell.isBold() ? ' font-weight="bold"' : '',
    cell.isDim() ? ' fill-opacity=".65"' : '',
  ].join('')
}

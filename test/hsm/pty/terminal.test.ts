import { tmpdir } from 'node:os'
import { expect, test } from '@jest/globals'
import { ExitMarker, startInTerminal } from '../../../src/hsm/pty/terminal.js'

function run(command: string) {
  return new Promise<{ output: string; exitCode: number }>((resolve) => {
    const terminal = startInTerminal('/bin/sh', {
      args: ['-c', command],
      cwd: tmpdir(),
      ignoredSignals: [],
    })
    let output = ''
    terminal.onOutput((piece) => {
      output += piece
    })
    terminal.onExit((exitCode) => resolve({ output, exitCode }))
  })
}

test('all output of a program arrives before its exit code', async () => {
  const printMegabyte = 'head -c 1000000 /dev/zero | tr "\\0" x; echo END; exit 3'
  const runs = await Promise.all(Array.from({ length: 3 }, () => run(printMegabyte)))
  expect(runs.map(({ output, exitCode }) => ({ length: output.length, exitCode }))).toEqual(
    Array(3).fill({ length: 1_000_005, exitCode: 3 }),
  )
})

test('the exit code shows the signal that ended a program, also if it ended the shell', async () => {
  expect((await run('kill -SEGV $$')).exitCode).toBe(139)
  expect((await run('kill -KILL 0')).exitCode).toBe(137)
})

test("a program doesn't keep the terminal of an earlier one open", async () => {
  const earlier = startInTerminal('/bin/cat', { args: [], cwd: tmpdir(), ignoredSignals: [] })
  const { output } = await run('ls -l /proc/self/fd/')
  earlier.kill()
  expect(output).toContain('/dev/pts/')
  expect(output).not.toContain('ptmx')
})

test('the exit marker is found wherever the output is cut, and similar text stays output', () => {
  const text = 'a \x1e b \x1e00f c \x1e00fe 1\x1e.'
  const output = `${text}\x1e00ff 12\x1equit`
  for (let cut = 0; cut <= output.length; cut += 1) {
    const marker = new ExitMarker('00ff')
    const [first, second] = [marker.take(output.slice(0, cut)), marker.take(output.slice(cut))]
    expect(first.text + second.text).toBe(text)
    expect(second.exitCode).toBe(12)
  }
})

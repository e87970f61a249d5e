import { tmpdir } from 'node:os'
import { describe, expect, test } from '@jest/globals'
import { EndMark } from '../../../../src/adapters/utilities/process/end-mark.js'
import { startInTerminal } from '../../../../src/adapters/utilities/process/terminal.js'

/** What a shell prints and how it ends. */
const run = (command: string) =>
  new Promise<{ heard: string; exitCode: number }>((resolve) => {
    const terminal = startInTerminal('/bin/sh', ['-c', command], { cwd: tmpdir(), env: { PATH: '/usr/bin:/bin' } })
    let heard = ''
    terminal.onOutput((piece) => {
      heard += piece
    })
    terminal.onExit((exitCode) => resolve({ heard, exitCode }))
  })

test('everything that a program prints before it dies is heard before its end', async () => {
  const talkative = 'head -c 1000000 /dev/zero | tr "\\0" x; echo END; exit 3'
  const runs = await Promise.all(Array.from({ length: 8 }, () => run(talkative)))
  expect(runs.map(({ heard, exitCode }) => [heard.length, heard.slice(-5), exitCode])).toEqual(
    Array(8).fill([1_000_005, 'END\r\n', 3]),
  )
})

test('a program that is ended by a signal says by which', async () => {
  expect((await run('kill -SEGV $$')).exitCode).toBe(139)
  // The shell it runs in goes with its group.
  expect((await run('kill -KILL 0')).exitCode).toBe(137)
})

describe('the mark of an end', () => {
  const mark = '\x1e00ff 12\x1e'

  test('is found however the output is cut, and is no part of it', () => {
    const said = `a \x1e b \x1e00f c${mark}`
    for (let cut = 0; cut <= said.length; cut += 1) {
      const end = new EndMark('00ff')
      const pieces = [end.take(said.slice(0, cut)), end.take(said.slice(cut))]
      expect(pieces.map(({ text }) => text).join('')).toBe('a \x1e b \x1e00f c')
      expect(pieces.map(({ exitCode }) => exitCode).filter((code) => code !== null)).toContain(12)
    }
  })

  test('is found with something typed behind it', () => {
    expect(new EndMark('00ff').take(`a${mark}quit`)).toEqual({ text: 'a', exitCode: 12 })
  })

  test('that carries another number is output', () => {
    expect(new EndMark('00fe').take(`${mark}.`)).toEqual({ text: `${mark}.`, exitCode: null })
  })
})

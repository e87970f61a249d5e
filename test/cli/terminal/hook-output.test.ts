import { expect, jest, test } from '@jest/globals'
import { captureOutput } from '@oclif/test'
import { TerminalIo } from '../../../src/cli/terminal/terminal-io.js'

test("each line of a hook gets its family's name, however its output is cut", async () => {
  const io = new TerminalIo(new AbortController().signal)
  const [a, b] = ['a', 'b'].map((family) => io.forFamily(family))
  const { stderr } = await captureOutput(
    async () => {
      for (const letter of 'grün\r\nopen') a?.showHookOutput?.(letter)
      b?.showHookOutput?.('\x1b[31m1%\r2%\n')
      await io.endProgress()
    },
    { stripAnsi: false },
  )
  expect(stderr).toBe('  a | grün\r  a | \n  a | open\n  b | \x1b[31m1%\x1b[0m\r  b | 2%\x1b[0m\n')
})

test("a hook's output is left out while the log is 32 MB behind, and the log says so", async () => {
  const io = new TerminalIo(new AbortController().signal)
  const megabyte = `${'x'.repeat(999_993)}\n`
  const written: string[] = []
  const callbacks: unknown[] = []
  const write = jest.spyOn(process.stderr, 'write').mockImplementation((text, callback) => {
    written.push(text.length === 1_000_000 ? 'megabyte' : String(text))
    callbacks.push(callback)
    return false
  })
  try {
    for (let count = 0; count < 40; count++) io.showHookOutput(megabyte)
    await io.flush()
    for (const callback of callbacks) if (typeof callback === 'function') callback()
    io.showHookOutput('the last line\n')
    await io.flush()
  } finally {
    write.mockRestore()
  }
  expect(written).toEqual([
    ...Array(33).fill('megabyte'),
    expect.stringContaining('left out'),
    '    | the last line\n',
  ])
})

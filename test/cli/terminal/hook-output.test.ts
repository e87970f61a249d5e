import { expect, test } from '@jest/globals'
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

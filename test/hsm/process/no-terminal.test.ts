import { expect, jest, test } from '@jest/globals'

jest.unstable_mockModule('@lydell/node-pty', () => ({
  spawn: () => {
    throw new Error('forkpty(3) failed.')
  },
}))

test("a host that can't open a terminal is told so, and it isn't called a bug", async () => {
  const { startInTerminal } = await import('../../../src/hsm/process/terminal.js')
  expect(() =>
    startInTerminal({ path: '/bin/true', env: {} }, { args: [], cwd: '/', ignoredSignals: [] }),
  ).toThrow(
    expect.objectContaining({
      code: 'UTILITY_CANNOT_RUN',
      message: expect.stringContaining('forkpty(3) failed'),
    }),
  )
})

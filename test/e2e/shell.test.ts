import { describe, expect, test } from '@jest/globals'
import { runShell } from '../../src/core/os/shell.js'

describe('shell', () => {
  test('a command finds lockstep and the usual programs, even without a PATH', async () => {
    const { output } = await runShell('lockstep --version | cat', {
      variables: { PATH: undefined },
    })
    expect(String(output)).toContain('cloudhsm-lockstep/')
  })
})

import { expect } from '@jest/globals'
import { runShell } from '../../../src/core/os/shell.js'
import { testWith } from '../../harness/installed.js'

testWith('perl', 'a command can wait for all its children', async () => {
  expect((await runShell("exec perl -e '1 while wait != -1'", {})).error).toBeNull()
})

import { expect } from '@jest/globals'
import { runShell } from '../../src/common/shell.js'
import { testWith } from '../helpers/installed.js'

testWith('perl', 'a command can wait for all its children', async () => {
  expect((await runShell("exec perl -e '1 while wait != -1'", {})).error).toBeNull()
})

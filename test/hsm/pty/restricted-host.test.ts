import * as os from 'node:os'
import { expect, jest, test } from '@jest/globals'
import { errorOf } from '../../assertions/errors.js'

jest.unstable_mockModule('node:os', () => ({ ...os, tmpdir: () => '/no/such/folder' }))
jest.unstable_mockModule('@lydell/node-pty', () => ({
  default: {
    spawn() {
      throw new Error('forkpty(3) failed.')
    },
  },
}))

test('a host without terminals is refused before a session begins', async () => {
  const { startInTerminal } = await import('../../../src/hsm/pty/terminal.js')
  const start = () => startInTerminal('/bin/true', { args: [], cwd: '/', ignoredSignals: [] })
  expect(await errorOf(start)).toMatchObject({ code: 'UTILITY_FAILED' })
})

test('a host without a temporary folder is refused before a session begins', async () => {
  const { SessionFolder } = await import('../../../src/hsm/common/session-folder.js')
  expect(await errorOf(() => new SessionFolder())).toMatchObject({ code: 'FILE_UNUSABLE' })
})

import { once } from 'node:events'
import { expect, test } from '@jest/globals'
import { LockstepError } from '../../../src/core/errors/errors.js'
import type { HsmClient } from '../../../src/hsm/api/hsm-client.js'
import { SessionPool } from '../../../src/hsm/api/session-pool.js'
import type { Target } from '../../../src/hsm/api/target.js'
import { errorOf } from '../../assertions/errors.js'
import { A } from '../../world/layout.js'

test('a session that is still connecting when its ping is overdue is given up', async () => {
  const client = {
    async open(_: readonly Target[], signal: AbortSignal): Promise<never> {
      await once(signal, 'abort')
      throw new LockstepError('INTERRUPTED', 'interrupted')
    },
  } as unknown as HsmClient
  const pool = new SessionPool(client, new AbortController())
  const opening = errorOf(pool.get('user', [{ clusterId: A } as Target]))
  const impatientClock = { now: () => 0, wait: async () => undefined }
  expect(await pool.closeBroken([{ clusterId: A }], impatientClock)).toBe(true)
  expect((await opening).code).toBe('INTERRUPTED')
})

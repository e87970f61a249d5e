import { expect, test } from '@jest/globals'
import { dispensableSecrets } from '../../src/secrets/secret-source.js'

test('what the work can do without is not waited for where nobody answers', async () => {
  const use = { flag: '--notify-secret', what: 'key that signs notifications' }
  const fetched = dispensableSecrets(50).resolve({ kind: 'command', command: 'exec sleep 60' }, use)
  await expect(fetched).rejects.toMatchObject({ name: 'OperatorError' })
})

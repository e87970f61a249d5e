import { expect } from '@jest/globals'
import { NO_GLOBAL_FLAGS } from '../../src/core/steps/global-flags.js'
import { buildRunbook } from '../../src/dr/runbook.js'
import { testWith } from '../harness/installed.js'
import { spawnProgram } from '../harness/lockstep.js'
import { World } from '../world/world.js'

testWith(
  'jq',
  "the runbook's edit of a secret changes only the HSM's password and PIN",
  async () => {
    const runbook = await new World().run((family) =>
      buildRunbook([family], { isAll: false, globalFlags: NO_GLOBAL_FLAGS }),
    )
    const [, filter = ''] = /PASSWORD jq -c '(.*?)'/s.exec(runbook) ?? []
    function secretWith(password: string): string {
      const others = { username: 'postgres', password: 'other', path: '/etc/TEST-old' }
      return JSON.stringify({
        ...others,
        HSM_PASSWORD: password,
        uri: `?pin-value=app:${password}`,
      })
    }
    const options = { stdin: secretWith('TEST-old'), env: { PASSWORD: 'TEST-new' } }
    const { stdout } = await spawnProgram('jq', ['-c', filter], options).ended
    expect(stdout.trim()).toBe(secretWith('TEST-new'))
  },
)

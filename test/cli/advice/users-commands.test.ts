import { expect, test } from '@jest/globals'
import { error, warning } from '../../../src/check/findings.js'
import { errorOf } from '../../../src/cli/advice/advise.js'
import { explainObstacle } from '../../../src/cli/advice/users-commands.js'
import { wordFinding } from '../../../src/cli/check/words.js'
import type { HsmUser } from '../../../src/common/hsm-user.js'
import type { ClusterId } from '../../../src/common/ids.js'
import { parseSettings } from '../../../src/family/settings.js'
import { lineOf } from '../../helpers/command-line.js'
import { APP, EU } from '../../helpers/events.js'

const clusterOf = (letter: string) => {
  const id = `cluster-${letter.repeat(11)}` as ClusterId
  return { id, clusterId: id, region: EU.region, hsms: [], ignored: [] }
}
const [source, clone, target] = [clusterOf('a'), clusterOf('b'), clusterOf('c')]
const user = { type: 'CU', name: 'batch' } as HsmUser
const REPAIR = 'lockstep repair payments --user CU:batch'
const CHECK = 'lockstep check payments --no-login'

test.each([
  ['a file store', {}, source, `${REPAIR} --current-password prompt`],
  [
    "one user's secret",
    { store: 'secretsmanager:app' },
    source,
    `${REPAIR} --store file:batch.age --current-password prompt`,
  ],
  ['users that alternate', { alternate: true }, source, null],
  ['a source that lacks it', {}, clone, null],
])('with %s, check and users sync agree on a user that one HSM lacks', (_, text, from, repair) => {
  const family = { source: source.id, user: APP, admin: 'admin', store: 'file:s', ...text }
  const settings = { ...parseSettings(family), name: 'payments' }
  const to = [{ target, exists: false, obstacle: 'USER_EXISTS' } as const]
  const { next } = explainObstacle(
    { code: 'USERS_CHANGED' },
    { command: 'user replicate', servers: [], user, from, to },
    { line: lineOf('users sync'), settings },
  )
  expect(next[0]?.command).toBe(repair ?? CHECK)

  const facts = {
    user,
    field: 'missing',
    targets: [target],
    partly: [target],
    origin: null,
  } as const
  const finding = (from === source ? error : warning)(EU.region, { code: 'USER_DIFFERS', ...facts })
  expect(wordFinding(finding, { line: lineOf('check'), settings }).next[0]?.command).toBe(repair)
})

test.each([
  [source.id, true],
  ['hsm-aaaaaaaaaaa', false],
])('a wrong server ID, where %s is right, is said to need CMU: %s', (id, isSaid) => {
  const problem = {
    code: 'BAD_TARGET',
    reason: 'unknown',
    side: 'from',
    value: '9',
    targets: [id],
  } as const
  expect(JSON.stringify(errorOf(problem, lineOf('users sync'))).includes('Only CMU')).toBe(isSaid)
})

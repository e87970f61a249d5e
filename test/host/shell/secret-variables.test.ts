import { expect, test } from '@jest/globals'
import { secretVariables } from '../../../src/host/shell/secret-variables.js'

const OURS = 'LOCKSTEP_STORE_PASSPHRASE'

test.each([
  [['--admin-password', 'env:A'], ['A']],
  [
    ['--admin-password=env:A', '--new-password=CU:app=env:B'],
    ['A', 'B'],
  ],
  [['--admin-password', 'cluster-aaaaaaaaaaa=env:A'], ['A']],
  [['--admin-password=eu-west-1/cluster-aaaaaaaaaaa=env:A'], ['A']],
  [['--admin-password=my profile:eu-west-1/cluster-aaaaaaaaaaa=env:A'], ['A']],
  [['--after-change', 'env PATH=env:A make', 'file:x=env:B', 'command:PATH=env:C'], []],
])('the arguments %j name the secret variables %j', (argv, named) => {
  expect(secretVariables(argv)).toEqual([OURS, ...named])
})

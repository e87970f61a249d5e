import { expect, jest, test } from '@jest/globals'
import { describeBackups } from '../../src/aws/cloudhsm.js'
import { EU, US } from '../world/layout.js'
import { failOverOne } from '../world/recovery.js'
import { rotatedWorld } from '../world/world.js'

// The imports above have ended by now, so only an `import()` in a command gets this mock.
jest.unstable_mockModule('@aws-sdk/client-cloudhsm-v2', () => {
  throw new Error('a command has imported the SDK')
})

test("a command in a world doesn't import CloudHSM's SDK, which may take real time", async () => {
  const world = await rotatedWorld({
    clusters: [
      { region: US, hsms: 1, certificate: 'absent' },
      { region: EU, hsms: 0, certificate: 'absent' },
    ],
  })
  await world.run((family) => describeBackups(family.aws, family.scopeOf(US)))
  const request = { lost: [US], start: [EU], confirm: world.confirm }
  await world.run((family) => failOverOne(family, request))
  expect(world.calls.matching({ name: 'CreateHsm' })).toHaveLength(2)
})

import { userKey } from '../../src/domain/hsm-user.js'
import { mergedRoster } from '../../src/domain/merged-roster.js'
import type { Spread } from '../../src/domain/rotation/plan.js'
import type { StartRequest } from '../../src/use-cases/rotation/open/start.js'
import type { ReopenPorts, StartPorts } from '../../src/use-cases/rotation/ports.js'
import { clusterOf, hsmOf } from '../helpers/clusters.js'
import { MemoryFleet, PASSWORDS } from '../helpers/memory-fleet.js'
import { ROTATION } from '../helpers/rotation.js'
import { OPTIONS, placeOf } from '../helpers/run-bench.js'
import { CLUSTERS, type Shape, userNames } from './fleet.js'

/** HSMs in memory, and what it takes to rotate all their users. */
export interface InMemory {
  readonly fleet: MemoryFleet
  readonly request: StartRequest
  /** Their console leads to other HSMs: whoever measures brings one for `fleet`. */
  readonly ports: StartPorts & ReopenPorts
}

export const inMemory = (shape: Shape, spread: Spread): InMemory => {
  const clusters = shape.clusters.map((count, nth) => {
    const letter = 'abcd'.charAt(nth)
    const hsms = Array.from({ length: count }, (_, at) => hsmOf(letter, at))
    return clusterOf(letter, CLUSTERS[nth]?.region ?? '', hsms, { hsmType: 'hsm1.medium' })
  })
  const [source, ...destinations] = clusters
  if (source === undefined) throw new Error('a fleet has a cluster')
  const { roster } = mergedRoster({ source, destinations })
  const names = userNames(shape)
  const users = names.map((name) => ({ type: 'CU', name }) as const)
  const { ports, aws } = placeOf()
  aws.clusters = clusters
  return {
    fleet: new MemoryFleet(roster, names),
    request: {
      chosen: { source, destinations, leftOut: [], family: 'family-test', roster },
      users,
      rules: { lockoutLimit: 5, createMissing: false },
      spread,
      options: { ...OPTIONS, acceptNoWayBack: true },
      newPasswords: new Map(users.map((user) => [userKey(user), PASSWORDS.new])),
      newCredential: 'given',
      currentPasswords: new Map(),
      expected: null,
      retryOfficer: false,
      config: { utility: 'cmu', document: { servers: [] } },
    },
    ports: {
      ...ports,
      operator: { confirm: async () => true },
      newRotationId: () => ROTATION,
      showPlan: async () => undefined,
    },
  }
}

import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { rootCertificates } from 'node:tls'
import { expect, test } from '@jest/globals'
import type { ClusterId, Sha256 } from '../../../src/core/ids.js'
import { activeHsms } from '../../../src/core/model/cluster.js'
import { findConfigEntry } from '../../../src/hsm/client-config/entries.js'
import { tempFolders } from '../../harness/temp-folder.js'
import { clusterOf, hsmOf, twoClones } from './clusters.js'

const newFolder = tempFolders()
const [certificate = '', otherCertificate = ''] = rootCertificates
const { a, b } = twoClones()
const d = clusterOf('d', 'us-east-1', [hsmOf('d', 2)], {
  certificateFingerprint: 'd'.repeat(64) as Sha256,
})
const LOST = 'cluster-ccccccccccc' as ClusterId

function entry(element: string, hostname: string, clusterId?: string) {
  return {
    settings: { element },
    clusterId,
    hostnames: [hostname],
    caFile: `/certs/${element}.crt`,
    files: {},
  }
}
const ENTRIES = {
  own: entry('own', '10.2.0.2'),
  clone: entry('clone', '10.1.0.3'),
  lost: entry('lost', '10.3.0.2', LOST),
  stranger: entry('stranger', '10.2.0.3', 'cluster-eeeeeeeeeee'),
  listedStranger: entry('listedStranger', '10.4.0.2'),
  replaced: entry('replaced', '10.1.0.99'),
  unknown: entry('unknown', '192.0.2.1'),
}

/** Returns the entry from which cluster B takes its settings. */
function inheritedEntry(entries: readonly ReturnType<typeof entry>[]) {
  return findConfigEntry(
    entries,
    { ...b, hsms: activeHsms(b) },
    { family: [LOST, b.clusterId], listedClusters: [d, a, { ...b, certificate }] },
  )
}

test.each([
  [['stranger', 'clone', 'own'], 'own'],
  [['stranger', 'unknown', 'clone'], 'clone'],
  [['unknown', 'lost'], 'lost'],
  [['listedStranger', 'replaced'], 'replaced'],
  [['stranger', 'listedStranger'], undefined],
  [['unknown', 'replaced'], undefined],
] as const)('of the entries %j, in either order, a cluster inherits from %s', (names, expected) => {
  const entries = names.map((name) => ENTRIES[name])
  expect(inheritedEntry(entries).settings['element']).toBe(expected)
  expect(inheritedEntry(entries.reverse()).settings['element']).toBe(expected)
})

async function caFileWith(pem: string) {
  const path = join(await newFolder(), 'ca.crt')
  await writeFile(path, pem)
  return path
}

test("an entry whose CA didn't issue the cluster's certificate is unrelated", async () => {
  const caFile = await caFileWith(otherCertificate)
  expect(
    inheritedEntry([{ ...ENTRIES.unknown, caFile }, ENTRIES.replaced]).settings['element'],
  ).toBe('replaced')
})

test('an unrelated cluster with the same CA supplies only that file', async () => {
  const caFile = await caFileWith(certificate)
  expect(inheritedEntry([{ ...ENTRIES.stranger, caFile }])).toEqual({
    from: 'defaults',
    hostnames: [],
    caFile,
    files: {},
    settings: {},
  })
})

// This host has AWS's package, whose client certificate has expired.
import fs from 'node:fs'
import { join } from 'node:path'
import { expect, jest, test } from '@jest/globals'
import { generate } from 'selfsigned'
import { clusterCertificate } from '../../../src/simulator/fleet/cluster-certificate.js'
import { tempFolders } from '../../harness/temp-folder.js'

const ETC = '/opt/cloudhsm/etc'
const newFolder = tempFolders()
/** The folder that stands in for `ETC`. */
let folder = ''

function redirect<Rest extends unknown[]>(read: (path: string, ...rest: Rest) => unknown) {
  return (path: string, ...rest: Rest) => read(path.replace(ETC, folder), ...rest)
}

jest.unstable_mockModule('node:fs', () => ({
  ...fs,
  accessSync: redirect(fs.accessSync),
  existsSync: redirect(fs.existsSync),
  readFileSync: redirect(fs.readFileSync),
}))
const { findCertificateFault, readCaExpiry } = await import(
  '../../../src/hsm/client-config/certificates.js'
)

const { cert: EXPIRED } = await generate([{ name: 'commonName', value: 'old' }], {
  keyType: 'ec',
  notBeforeDate: new Date('2019-01-01'),
  notAfterDate: new Date('2020-01-01'),
})
const CA = clusterCertificate('payments')

test.each([
  ["the package's certificate", 'client.crt', CA, undefined],
  [
    'a certificate of its own',
    'own.crt',
    CA,
    `this host's own certificate ${ETC}/own.crt expired on 2020-01-01`,
  ],
  [
    "the package's certificate and a wrong CA file",
    'client.crt',
    'text',
    `${ETC}/customerCA.crt has no PEM certificate`,
  ],
])('a host with %s, which has expired, gets the right fault or none', async (_, name, caText, expected) => {
  folder = await newFolder()
  fs.writeFileSync(join(folder, name), EXPIRED)
  fs.writeFileSync(join(folder, 'customerCA.crt'), caText)
  const paths = { caFile: `${ETC}/customerCA.crt`, files: { certificate: `${ETC}/${name}` } }
  expect(findCertificateFault(paths, undefined, Date.parse('2030'))?.text.headline).toBe(expected)
})

test('a CA file without end is refused with the limit, and not read', () => {
  expect(findCertificateFault({ caFile: '/dev/zero', files: {} }, undefined, 0)?.message).toContain(
    '4 MB',
  )
  expect(readCaExpiry('/dev/zero', undefined)).toBeNull()
})

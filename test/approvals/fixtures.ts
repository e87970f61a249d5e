import { signDigest } from '../../src/approvals/signature.js'
import { digestsOf, type SigningRequest } from '../../src/approvals/signing-request.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { ClusterId, HsmId, RegionName, RotationId } from '../../src/common/ids.js'
import { sha256 } from '../../src/common/sha256.js'
import { keysOf } from '../helpers/rsa-keys.js'

const DATA = Buffer.from('\0records of all HSMs')
export const DIGEST = sha256(DATA)

/** A quorum token of CloudHSM CLI with that digest. */
export const TOKEN = Buffer.from(
  JSON.stringify({
    version: '2.0',
    service: 'user-management',
    approval_data: DATA.toString('base64'),
    token: DIGEST.toString('base64'),
    signatures: [],
  }),
)

export const requestOf = (fields: Partial<SigningRequest> = {}): SigningRequest => ({
  number: 1,
  rotationId: 'r-20260301-031500-k7q2' as RotationId,
  kind: 'quorum',
  operation: 'set-password',
  user: 'CU:app' as UserKey,
  password: 'new',
  region: 'us-east-1' as RegionName,
  clusterId: 'cluster-aaaaaaaaaaa' as ClusterId,
  hsmIds: ['hsm-aaaaaaaaaaa' as HsmId],
  requester: 'admin',
  signers: ['alice', 'bob'],
  needed: 2,
  digests: [{ hsmId: null, sha256: DIGEST.toString('hex') }],
  expiresAt: '2999-03-01T04:10:00.000Z',
  ...fields,
})

export const signedBy = (name: string, request: SigningRequest): Buffer =>
  Buffer.concat(digestsOf(request).map((digest) => signDigest(keysOf(name).key, digest)))

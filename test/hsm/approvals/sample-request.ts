import type { SigningRequest } from '../../../src/hsm/approvals/request-files.js'

/** The bytes of a quorum token for managing users. */
export const RECORD = Buffer.from([0, 1, 0, 3, 7])

/** A request to sign `RECORD`. */
export const REQUEST: SigningRequest = {
  kind: 'quorum',
  purpose: 'CO:admin wants to create CU:app on cluster-aaaaaaaaaaa (us-east-1).',
  expiresAt: '2126-12-02T03:25:00.000Z',
  token: RECORD.toString('base64'),
}

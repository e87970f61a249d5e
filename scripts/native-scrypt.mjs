// age-encryption also runs in browsers, so its scrypt is JavaScript. The bundle uses Node's own
// instead, which takes about half the time. Each write to a store with a passphrase pays it.
import { scryptSync } from 'node:crypto'

/** Derives a key of `dkLen` bytes as in RFC 7914. age-encryption limits the cost `N`. */
export const scrypt = (passphrase, salt, { N, r, p, dkLen }) =>
  scryptSync(passphrase, salt, dkLen, { N, r, p, maxmem: 128 * r * (N + p + 2) })

// lockstep hashes each refused password with scrypt, which is slow on purpose. `npm test` lowers
// that cost, and `npm run test:all` doesn't. Jest's environment does it, because a test file can't
// replace a function that lockstep imports by name.
const crypto = require('node:crypto')

const { scryptSync } = crypto

/** The test file that compares a hash with a stored one, and so needs the real cost. */
const NEEDS_REAL_COST = /\/conventions\/formats\.test\.js$/

/** Sets the cost of `scryptSync` for the test file that is about to run. */
exports.setScryptCost = function setScryptCost(testPath) {
  const isReal = process.env.TEST_ALL || NEEDS_REAL_COST.test(testPath)
  crypto.scryptSync = isReal ? scryptSync : cheapScryptSync
}

function cheapScryptSync(password, salt, length, options) {
  return scryptSync(password, salt, length, { ...options, N: 2 })
}

// Without earlier timings, Jest starts the largest files first. These are small and take the longest,
// so they would keep one core busy after all others have ended.
const { default: Sequencer } = require('@jest/test-sequencer')

const FIRST = /\/test\/(selftest|deploy|e2e|scenarios|recipes|cli)\//

module.exports = class extends Sequencer {
  sort(tests) {
    return super.sort(tests).sort((a, b) => FIRST.test(b.path) - FIRST.test(a.path))
  }
}

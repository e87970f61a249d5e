// Starts the slowest test files first. Without earlier timings, Jest starts the largest ones, and a
// small but slow file would keep one core busy after all others have ended.
const { default: Sequencer } = require('@jest/test-sequencer')

const FIRST = /\/test\/(e2e|scenarios|selftest|commands)\//

module.exports = class extends Sequencer {
  sort(tests) {
    return super.sort(tests).sort((a, b) => FIRST.test(b.path) - FIRST.test(a.path))
  }
}

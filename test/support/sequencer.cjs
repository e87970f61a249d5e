// Without the times of an earlier run, Jest starts the largest files first. A long suite that
// starts last leaves a core idle, so the kinds of suites that take long go first.
const { default: Sequencer } = require('@jest/test-sequencer')

const FIRST = [
  /\/test\/(e2e\/advice\/|deploy\/|readme)/,
  /\/test\/(e2e|commands|hsm|model|property)\//,
  /./,
]

const rankOf = ({ path }) => FIRST.findIndex((pattern) => pattern.test(path))

module.exports = class extends Sequencer {
  sort(tests) {
    return super.sort(tests).sort((a, b) => rankOf(a) - rankOf(b))
  }
}

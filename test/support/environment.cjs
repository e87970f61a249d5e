// Jest leaves an AsyncLocalStorage enabled for each test file. Before Node 24, every promise pays
// for every enabled one, so a worker would get slower with each file.
const { AsyncLocalStorage } = require('node:async_hooks')
const { TestEnvironment } = require('jest-environment-node')

const enabled = new Set()
const { run } = AsyncLocalStorage.prototype
AsyncLocalStorage.prototype.run = function (...args) {
  enabled.add(this)
  return run.apply(this, args)
}

module.exports = class extends TestEnvironment {
  async teardown() {
    for (const storage of enabled) storage.disable()
    enabled.clear()
    await super.teardown()
  }
}

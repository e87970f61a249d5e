// Jest leaves an AsyncLocalStorage enabled for each test file. Before Node 24, every promise pays
// for every enabled one, so a worker would get slower with each file.
const { AsyncLocalStorage } = require('node:async_hooks')
const vm = require('node:vm')
const { TestEnvironment } = require('jest-environment-node')

const enabled = new Set()
const { run } = AsyncLocalStorage.prototype
AsyncLocalStorage.prototype.run = function (...args) {
  enabled.add(this)
  return run.apply(this, args)
}

module.exports = class extends TestEnvironment {
  // Jest's own context looks up every global, even `Object` and `Math`, through a proxy.
  constructor(...args) {
    const { createContext } = vm
    vm.createContext = () => createContext(vm.constants.DONT_CONTEXTIFY)
    try {
      super(...args)
    } finally {
      vm.createContext = createContext
    }
  }

  async teardown() {
    for (const storage of enabled) storage.disable()
    enabled.clear()
    await super.teardown()
  }
}

// Jest follows each test with an AsyncLocalStorage. Before Node 24, every promise pays for that,
// which is a fifth of the time of a test in memory. So a store lasts only until the first `await`.
// An uncaught error still fails its suite, but Jest doesn't name the test.
// This holds for every library in Jest's process, so test Inquirer's prompts in another process.
const { AsyncLocalStorage } = require('node:async_hooks')
const vm = require('node:vm')
const { TestEnvironment } = require('jest-environment-node')

const { run } = AsyncLocalStorage.prototype
AsyncLocalStorage.prototype.run = function (...args) {
  try {
    return run.apply(this, args)
  } finally {
    this.disable()
  }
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
}

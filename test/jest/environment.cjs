// Jest's environment for Node, without AWS's clients, and with three changes that make the tests faster.
const { AsyncLocalStorage } = require('node:async_hooks')
const { runInContext } = require('node:vm')
const { TestEnvironment } = require('jest-environment-node')
const { setScryptCost } = require('./cheap-scrypt.cjs')

require('./hide-aws-clients.cjs')

// Jest intercepts each use of a global such as `Object`, which costs a tenth of the tests' time. A
// constant of the same name is found before the global, and isn't intercepted. `Date` is left out,
// since fake timers replace it.
const BUILT_INS =
  'Array, Boolean, Error, JSON, Map, Math, Number, Object, Promise, Reflect, RegExp, Set, String, Symbol, WeakMap, WeakSet'

// Before version 24, Node visits every AsyncLocalStorage that was ever used for each new promise.
// Jest makes one for each test file, and never disables it, so each file would slow down all later
// ones in its worker.
const usedStorages = new Set()
const { run } = AsyncLocalStorage.prototype
AsyncLocalStorage.prototype.run = function (...args) {
  usedStorages.add(this)
  return run.apply(this, args)
}

module.exports = class extends TestEnvironment {
  constructor(config, context) {
    super(config, context)
    setScryptCost(context.testPath)
    runInContext(`const { ${BUILT_INS} } = globalThis`, this.context)
  }

  async teardown() {
    for (const storage of usedStorages) storage.disable()
    usedStorages.clear()
    await super.teardown()
  }
}

// Jest's environment for Node, with faster access to the built-in objects. Jest intercepts each use of
// a global such as `Object`, which costs a tenth of the tests' time. A constant of the same name
// is found before the global, and isn't intercepted. `Date` is left out, since fake timers replace it.
const { runInContext } = require('node:vm')
const { TestEnvironment } = require('jest-environment-node')

const BUILT_INS =
  'Array, Boolean, Error, JSON, Map, Math, Number, Object, Promise, Reflect, RegExp, Set, String, Symbol, WeakMap, WeakSet'

module.exports = class extends TestEnvironment {
  constructor(...args) {
    super(...args)
    runInContext(`const { ${BUILT_INS} } = globalThis`, this.context)
  }
}

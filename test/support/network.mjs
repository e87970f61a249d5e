import net from 'node:net'
import { types } from 'node:util'
import { afterEach } from '@jest/globals'

// A proxy that the host needs for npm can't reach a test's endpoints.
for (const name of Object.keys(process.env))
  if (/^(https?|no)_proxy$/i.test(name)) delete process.env[name]

// Blocks all connections except to loopback. The symbol prevents a second patch, because Jest
// shares Node's modules between test files.
const REFUSES = Symbol.for('lockstep: refuses to leave this machine')
const { connect } = net.Socket.prototype
if (!connect[REFUSES]) {
  net.Socket.prototype.connect = Object.assign(
    function (...args) {
      const [{ host, path } = {}] = Array.isArray(args[0]) ? args[0] : args
      const isHere =
        path !== undefined || host === undefined || /^(127\.|localhost$|::1$)/.test(host)
      if (!isHere) throw new Error(`a test wants to reach ${host}`)
      return connect.apply(this, args)
    },
    { [REFUSES]: true },
  )
}

afterEach(() => {
  // A failing oclif command sets this, and jest would exit with it although every test passed.
  process.exitCode = undefined
})

// Node's own errors come from another context than a test's `Error`. AWS's SDK would wrap them, and
// lose codes such as ECONNRESET.
Object.defineProperty(Error, Symbol.hasInstance, {
  value(error) {
    if (this === Error && types.isNativeError(error)) return true
    return Function.prototype[Symbol.hasInstance].call(this, error)
  },
})

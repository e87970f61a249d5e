import net from 'node:net'
import { afterEach } from '@jest/globals'

// A proxy that the host needs for npm can't reach a test's endpoints.
for (const name of Object.keys(process.env))
  if (/^(https?|no)_proxy$/i.test(name)) delete process.env[name]

// Blocks all connections except to loopback. Jest shares Node's modules between test files, so an
// earlier file may have done that.
const { connect } = net.Socket.prototype
if (connect.name !== connectLocally.name) net.Socket.prototype.connect = connectLocally

function connectLocally(...args) {
  const [{ host, path } = {}] = Array.isArray(args[0]) ? args[0] : args
  const isLocal = path !== undefined || host === undefined || /^(127\.|localhost$|::1$)/.test(host)
  if (!isLocal) throw new Error(`a test wants to reach ${host}`)
  return connect.apply(this, args)
}

afterEach(() => {
  // A failing oclif command sets this, and jest would exit with it although every test passed.
  process.exitCode = undefined
})

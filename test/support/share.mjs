// Preloaded with --import: makes every folder behave like a network share without hard links, modes
// or folder flushes.
import { fstatSync, promises } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'

const refuse = (syscall, code) =>
  Promise.reject(Object.assign(new Error(`${code}: ${syscall}`), { code, syscall }))

const handle = await promises.open('/dev/null')
const FileHandle = Object.getPrototypeOf(handle)
await handle.close()

const { sync } = FileHandle
FileHandle.sync = function () {
  return fstatSync(this.fd).isDirectory() ? refuse('fsync', 'ENOTSUP') : sync.call(this)
}
FileHandle.chmod = () => refuse('fchmod', 'EPERM')
FileHandle.chown = () => refuse('fchown', 'EPERM')
promises.link = () => refuse('link', 'EPERM')
syncBuiltinESMExports()

#!/usr/bin/env node
// Node 12 must be able to parse this file. check-node.js says why.
import './check-node.js'
import { existsSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'

// Keep this process's memory, which will have passwords, out of any core dump. Source: core(5).
try {
  writeFileSync('/proc/self/coredump_filter', '0')
} catch {
  // A host without a writable /proc must still be able to fail over.
}

const mainModule = new URL('../dist/src/cli/main.js', import.meta.url)
if (!existsSync(mainModule)) {
  process.stderr.write("lockstep isn't built yet. In its folder, run:\n  npm start\n")
  process.exit(1)
}

// oclif looks up the shell and the home folder as it loads, which fails in a container whose
// account has no name.
if (process.env.SHELL === undefined) process.env.SHELL = '/bin/sh'
try {
  if (!process.env.HOME) process.env.HOME = homedir()
} catch {
  process.env.HOME = '/nonexistent'
}

// main ends the process itself. If Node runs out of work before that, it would exit with 0.
process.once('beforeExit', () => {
  process.stderr.write('lockstep ended early because of a bug. Run "lockstep status".\n')
  process.exitCode = 1
})
import(mainModule.href).then(({ main }) => main(process.argv.slice(2)))

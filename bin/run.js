#!/usr/bin/env node
import { existsSync } from 'node:fs'
import { homedir } from 'node:os'

const built = new URL('../dist/src/ui/main.js', import.meta.url)
if (!existsSync(built)) {
  process.stderr.write("lockstep isn't built yet. In its folder, run:\n  npm start\n")
  process.exit(1)
}

// oclif looks both up as it loads, which fails in a container whose account has no name.
process.env.SHELL ??= '/bin/sh'
try {
  process.env.HOME ||= homedir()
} catch {
  process.env.HOME = '/nonexistent'
}

const { main } = await import(built.href)
await main(process.argv.slice(2))

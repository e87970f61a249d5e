#!/usr/bin/env node
import { existsSync } from 'node:fs'

const built = new URL('../dist/src/ui/main.js', import.meta.url)
if (!existsSync(built)) {
  process.stderr.write("lockstep isn't built yet. In its folder, run:\n  npm start\n")
  process.exit(1)
}

// Otherwise oclif looks this up as it loads, which fails in a container whose user has no name.
process.env.SHELL ??= '/bin/sh'

const { main } = await import(built.href)
await main(process.argv.slice(2))

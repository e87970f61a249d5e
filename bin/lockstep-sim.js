#!/usr/bin/env node
import { main } from '../dist/src/simulator/cli/main.js'

// Each write reports its own error. Without a listener, a closed pipe would end the simulator.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined)
process.exitCode = await main(process.argv.slice(2))

#!/usr/bin/env node
import { importBuilt } from './built.js'

const { main } = await importBuilt('simulator/cli/main.js')

// Each write reports its own error. Without a listener, a closed pipe would end the simulator.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined)
process.exitCode = await main(process.argv.slice(2))

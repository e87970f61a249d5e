#!/usr/bin/env node
// Node 12 must be able to parse this file. check-node.js says why.
import './check-node.js'
import './check-linux.js'

// Each write reports its own error. Without a listener, a closed pipe would end the simulator.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined)

// This stays the exit code if Node runs out of work before the command has returned.
process.exitCode = 1
import('../dist/src/simulator/cli/main.js').then(async ({ runSimulatorCli }) => {
  process.exitCode = await runSimulatorCli(process.argv.slice(2))
})

#!/usr/bin/env node
const { built } = require('./built.js')

const run = async () => {
  const { main } = await import(built('simulator/cli/main.js'))
  // Each write reports its own error. Without a listener, a closed pipe would end the simulator.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined)
  process.exitCode = await main(process.argv.slice(2))
}

run()

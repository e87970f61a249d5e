#!/usr/bin/env node
// CommonJS, because starting Node's ES module loader takes longer than a quick answer.
const { join } = require('node:path')
const { built } = require('./built.js')

const run = async () => {
  const { start } = await import(built('cli/start.js'))
  await start(join(__dirname, '..'))
}

if (!require(built('cli/quick-answers.cjs')).answerQuickly(process.argv.slice(2))) run()

#!/usr/bin/env node
// CommonJS, because starting Node's ES module loader takes longer than a quick answer.
const { join } = require('node:path')
const { built } = require('./built.js')

const run = async () => {
  const { start } = await import(built('cli/start.js'))
  await start(join(__dirname, '..'))
}

const argv = process.argv.slice(2)
const completion =
  argv[0] === '__complete'
    ? require(built('cli/completion/answer.cjs')).answerCompletion
    : undefined
if (!require(built('cli/quick-answers.cjs')).answerQuickly(argv, completion)) run()

// Fails each test outside test/e2e that starts the real lockstep. Every start takes a second or
// two, and those add up to a slow `npm test`.
//
// A helper, a shell and a hook all find Node through `process.execPath` or PATH. So both lead to a
// script here, which refuses lockstep, and passes any other program on to Node. Jest gives each
// test file its own copy of `process`.
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, expect } from '@jest/globals'

const DIST = fileURLToPath(new URL('../../dist', import.meta.url))
const RULE =
  'Only tests in test/e2e may start the real lockstep. Move this test there, or run the command with test/harness/in-process-command.ts.'

// picture.mjs starts lockstep from a Node of its own, which this script wouldn't see.
const SCRIPT = `#!/bin/sh
for argument; do
  case $argument in *bin/run.js | */for-hooks/../run.js | */lockstep | *scripts/picture.mjs)
    : > "$0.refused"
    exit 1
  esac
done
exec "${process.execPath}" "$@"
`

if (!expect.getState().testPath.startsWith(join(DIST, 'test/e2e/'))) forbidRealProgram()

function forbidRealProgram() {
  // Each worker has its own folder, which the next build removes.
  const folder = join(DIST, 'guarded-node', String(process.pid))
  const node = join(folder, 'node')
  mkdirSync(folder, { recursive: true })
  writeFileSync(node, SCRIPT, { mode: 0o755 })
  process.execPath = node
  process.env.PATH = `${folder}:${process.env.PATH}`

  // The exit code isn't enough, since a test may expect the program to fail.
  afterEach(() => {
    if (!existsSync(`${node}.refused`)) return
    rmSync(`${node}.refused`)
    throw new Error(RULE)
  })
}

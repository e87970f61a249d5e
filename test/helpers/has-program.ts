import { spawnSync } from 'node:child_process'
import { test } from '@jest/globals'

export const hasProgram = (name: string): boolean =>
  spawnSync('sh', ['-c', `command -v ${name}`]).status === 0

/** `test`, or `test.skip` if the program isn't installed. */
export const testWith = (name: string): typeof test =>
  hasProgram(name) ? test : (test.skip as typeof test)

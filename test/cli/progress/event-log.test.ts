import { execFileSync } from 'node:child_process'
import { closeSync, constants, openSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, jest, test } from '@jest/globals'
import { openEventLog } from '../../../src/cli/progress/event-log.js'
import { operatorErrorOf } from '../../helpers/errors.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const newFolder = tempFolders()

const newPipe = async () => {
  const path = join(await newFolder(), 'pipe')
  execFileSync('mkfifo', [path])
  return path
}

test('a line is appended to the file before write returns', async () => {
  const path = join(await newFolder(), 'run.jsonl')
  writeFileSync(path, 'earlier\n')
  const log = openEventLog(path, () => {})
  log.write({ line: 1 })
  expect(readFileSync(path, 'utf8')).toBe('earlier\n{"line":1}\n')
  await log.close()
})

test('a missing folder and a pipe without a reader are refused at once', async () => {
  const pipe = await newPipe()
  const refusalOf = (path: string) => operatorErrorOf(() => openEventLog(path, () => {}))
  expect((await refusalOf('no/such/run.jsonl')).message).toContain('the folder no/such')
  expect((await refusalOf(pipe)).message).toContain('it has no reader')
})

test.each([
  'a full disk',
  'a reader that leaves',
])('%s is reported once, and nothing throws', async (fault) => {
  const pipe = await newPipe()
  const reader = openSync(pipe, constants.O_RDONLY | constants.O_NONBLOCK)
  const onLost = jest.fn()
  const log = openEventLog(fault === 'a full disk' ? '/dev/full' : pipe, onLost)
  closeSync(reader)
  log.write({ line: 1 })
  log.write({ line: 2 })
  await log.close()
  expect(onLost).toHaveBeenCalledTimes(1)
})

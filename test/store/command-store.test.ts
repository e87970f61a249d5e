import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, jest, test } from '@jest/globals'
import { commandStore } from '../../src/store/command-store.js'
import { operatorErrorOf, shownParts } from '../helpers/errors.js'
import { APP, versionOf } from '../helpers/stores.js'
import { tempFolders } from '../helpers/temp-folder.js'

const newFolder = tempFolders()

test('simultaneous reads run the command once, and a read that comes later runs it again', async () => {
  const log = join(await newFolder(), 'log')
  const store = commandStore(`echo $LOCKSTEP_STORE_ACTION >> ${log}`)
  const early = [store.read(APP), store.read(APP), store.users()]
  // By the second turn of the event loop, the command has been started.
  for (const _ of [1, 2]) await new Promise(setImmediate)
  await Promise.all([...early, store.read(APP), store.read(APP)])
  expect(await readFile(log, 'utf8')).toBe('read\nread\n')
})

test("a process that slept between reading and writing doesn't overwrite another's change", async () => {
  const path = join(await newFolder(), 'store')
  const command = `if [ $LOCKSTEP_STORE_ACTION = read ]; then cat ${path} 2> /dev/null || true; else cat > ${path}; fi`
  await commandStore(command).put(APP, 'pending', versionOf('theirs'), null)
  // Its first read is from before that change.
  const sleeper = commandStore(`mkdir ${path}.asleep 2> /dev/null && exit; ${command}`)
  const now = jest.spyOn(Date, 'now').mockReturnValueOnce(Date.now() - 60_000)
  expect(
    await sleeper.put(APP, 'pending', versionOf('mine'), null).finally(() => now.mockRestore()),
  ).toBe(false)
})

test.each([
  ["can't read", 'echo TEST-""SECRET; exit 7', 'STORE_UNREADABLE'],
  ["can't write", 'cat; [ $LOCKSTEP_STORE_ACTION = read ]', 'STORE_UNWRITABLE'],
  ['forgets what it gets', 'cat >/dev/null', 'STORE_NOT_READ_BACK'],
  ['prints something else', 'echo TEST-""SECRET', 'STORE_MALFORMED'],
])("a command that %s causes an error that doesn't quote its output", async (_, command, code) => {
  const store = commandStore(command)
  const error = await operatorErrorOf(() => store.put(APP, 'pending', versionOf('new'), null))
  expect(error.code).toBe(code)
  expect(shownParts(error)).not.toContain('TEST-SECRET')
})

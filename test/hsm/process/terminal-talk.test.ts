import { expect, test } from '@jest/globals'
import { TalkBroken, TerminalTalk } from '../../../../src/adapters/utilities/process/terminal-talk.js'
import { replaying } from '../../../helpers/recorded-talk.js'

const PATIENCE = { silenceMs: 1000, answerMs: 5000 }
/** Some 300 KB. */
const ROWS = Array.from({ length: 10_000 }, (_, at) => `row ${at} ${'.'.repeat(20)}`)

/** A program that answers `list` with all rows, and whoever speaks with it. */
const listing = async (end: string) => {
  const turns = [
    { said: '> ', typed: 'list\r' },
    { said: `list\r\n${ROWS.join('\r\n')}\r\n${end}`, typed: null },
  ]
  const pieces = (said: string) => said.match(/.{1,4095}/gs) ?? []
  const talk = new TerminalTalk(replaying(turns, { pieces, stays: true }), {
    now: new Date(0),
    findPrompt: (line) => (line === '> ' ? { name: 'ready' } : line === '? ' ? { name: 'question' } : null),
  })
  await talk.expect(['ready'], PATIENCE)
  talk.send('list')
  return talk
}

test('a long answer is handed on while it comes, each line once', async () => {
  const talk = await listing('> ')
  const pieces: string[] = []
  await talk.expect(['ready'], PATIENCE, (lines) => pieces.push(lines))
  expect(pieces.length).toBeGreaterThan(10)
  expect(pieces.every((piece) => piece.endsWith('\n'))).toBe(true)
  expect(pieces.join('')).toBe(`list\n${ROWS.join('\n')}\n`)
})

test('of an answer that was handed on the transcript has the end still', async () => {
  const talk = await listing('? ')
  const heard = talk.expect(['ready'], PATIENCE, () => undefined)
  await expect(heard).rejects.toThrow(TalkBroken)
  expect(talk.transcript().split('\n').slice(-3)).toEqual([...ROWS.slice(-2), '?'])
})

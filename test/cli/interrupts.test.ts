import { expect, test } from '@jest/globals'
import { stopOnInterrupt } from '../../src/cli/interrupts.js'

test.each<[NodeJS.Signals[], string[]]>([
  [['SIGINT'], ['stop']],
  [['SIGTERM', 'SIGHUP', 'SIGTERM'], ['stop']],
  [['SIGHUP', 'SIGINT'], ['stop']],
  [
    ['SIGINT', 'SIGINT'],
    ['stop', 'leave'],
  ],
])('stopOnInterrupt turns the signals %j into %j', (signals, expected) => {
  const effects: string[] = []
  const stop = new AbortController()
  stopOnInterrupt(
    stop,
    () => effects.push('stop'),
    () => effects.push('leave'),
  )
  for (const name of signals) process.emit(name, name)
  expect([effects, stop.signal.aborted]).toEqual([expected, true])
})

import type { Hook } from '@oclif/core'
import Help from '../help/help.js'
import { unknownCommand } from '../unknown-command.js'

/** Replaces oclif's error, which repeats what was typed. It also accepts `help` as a word. */
const hook: Hook.CommandNotFound = async ({ id, config }) => {
  const words = id.split(':')
  if (!words.includes('help')) throw unknownCommand(words, config)
  await new Help(config).showHelp(words.filter((word) => word !== 'help'))
}

export default hook

import type { Interfaces } from '@oclif/core'
import { homeFolder } from '../host/folders.js'

const ignore = (): void => undefined

/** With `DEBUG=*`, oclif's own logger prints the arguments, and a mistyped password with them. */
const SILENT: Interfaces.Logger = {
  namespace: 'lockstep',
  child: () => SILENT,
  debug: ignore,
  error: ignore,
  info: ignore,
  trace: ignore,
  warn: ignore,
}

/**
 * Does what has to happen before oclif loads, and returns the options for `execute`. All that can
 * wait is in `hooks/`.
 * @param root the folder of the package, or one inside it
 */
export const prepareOclif = async (root: string): Promise<Interfaces.Options> => {
  // Otherwise oclif looks these up as it loads, which fails in a container whose user has no name.
  process.env['SHELL'] ??= '/bin/sh'
  process.env['HOME'] ||= homeFolder()
  const { settings } = await import('@oclif/core')
  // Otherwise, with NODE_ENV=test or development, oclif looks for sources and warns.
  settings.enableAutoTranspile = false
  // A plugin from the home folder would run in this process, and could read every password.
  return { root, userPlugins: false, devPlugins: false, logger: SILENT }
}

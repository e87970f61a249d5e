import { readFileSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { errorText } from '../utility/error-text.js'
import { flushAndExit, type UtilityProcess, type UtilitySettings } from '../utility/process.js'
import { UtilityTerminal } from '../utility/terminal.js'
import { findCommands } from './commands/index.js'
import { SimulatedCmu, syntaxOf } from './runtime/program.js'
import { connectServers, readServers } from './runtime/servers.js'
import { ASSUMED_CMU_TEXTS, CMU_TEXTS } from './runtime/texts.js'

/**
 * Runs the program `cloudhsm_mgmt_util`. Its wrapper passes the settings file before the real
 * program's argument. It loads no library for a config in plain JSON, so that it starts quickly.
 * @param lingerMs how long it sleeps after `quit`, as the real program does
 */
export async function runCmu(
  proc: UtilityProcess,
  [settingsPath = '', configPath, ...extra]: readonly string[],
  lingerMs = 0,
): Promise<void> {
  const terminal = new UtilityTerminal(proc)
  const settings = JSON.parse(readFileSync(settingsPath, 'utf8')) as UtilitySettings
  const servers =
    configPath === undefined || extra.length > 0
      ? 'Usage: cloudhsm_mgmt_util <conf file>\n'
      : await readServers(configPath)
  if (typeof servers === 'string') {
    terminal.print(errorText(settings, servers))
    return flushAndExit(proc, 1)
  }
  if (!(await connectServers(proc, settings, servers))) return flushAndExit(proc, 1)
  const program = new SimulatedCmu(proc, terminal, settings, servers)
  while (!program.hasQuit) {
    const server = program.selectedServer
    const line = await terminal.ask(server ? `server${server.id}>` : 'aws-cloudhsm>')
    if (line === null) break
    const [word, ...args] = line.trim().split(/\s+/)
    if (word) await runCommand(program, word, args)
  }
  for (const { connection } of servers) connection?.quit()
  if (program.hasQuit) {
    program.print(CMU_TEXTS.disconnecting)
    if (lingerMs > 0) await setTimeout(lingerMs)
  }
  flushAndExit(proc, 0)
}

async function runCommand(
  program: SimulatedCmu,
  word: string,
  args: readonly string[],
): Promise<void> {
  const currentMode = program.selectedServer ? 'server' : 'global'
  const matches = findCommands(word).filter(({ mode = currentMode }) => mode === currentMode)
  const names = matches.map(({ name }) => name)
  const [command] = matches
  if (!command) return program.printError(CMU_TEXTS.invalidCommand(word))
  if (matches.length > 1) return program.printError(CMU_TEXTS.ambiguousCommand(word, names))
  const { name, argumentCount: [min, max] = [0, 0] } = command
  if (!command.run) return program.printError(ASSUMED_CMU_TEXTS.notSimulated(name))
  if (args.length < min || args.length > max)
    return program.printError(CMU_TEXTS.usage(syntaxOf(command)))
  await command.run(program, args)
  if (!command.omitsBlankLines) program.print('\n\n')
}

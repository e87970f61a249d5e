import { stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { nearest, shellWord } from '../common/text.js'
import {
  absolutePath,
  checkStateFolder,
  checkTempFolder,
  isProtected,
  locksFolder,
  prepareStateFolder,
  stateDirectory,
} from '../host/folders.js'
import { canAsk } from '../host/terminal/prompt.js'
import { checkLockFolder } from '../locks/machine-locks.js'
import { type Finding, ok, warning } from './finding.js'
import { type Check, orNull } from './job.js'

export const checkTerminal: Check = async () => {
  if (!canAsk()) return [ok('there is no terminal, so a rotation needs --yes')]
  const { SSH_CONNECTION, TMUX, STY } = process.env
  if (!SSH_CONNECTION || TMUX || STY) return [ok('the terminal can prompt')]
  const fix = { text: 'Work in tmux', command: 'tmux new -s lockstep' }
  return [warning('a rotation pauses if this SSH connection drops', fix)]
}

const VARIABLES =
  'CLOUDHSM_CLI CLOUDHSM_CLI_CONFIG CMU CMU_CONFIG FILE LOCK REGIONS STATE_DIR STORE_PASSPHRASE'
    .split(' ')
    .map((name) => `LOCKSTEP_${name}`)

/** Finds variables that are misspelled, or that contradict the job. */
export const checkEnvironment: Check = async ({ lock }) => {
  const { LOCKSTEP_STATE_DIR, LOCKSTEP_LOCK } = process.env
  const findings: Finding[] = []
  for (const name of Object.keys(process.env)) {
    const [meant] =
      /^LOCKSTEP_(?!SIM_)/.test(name) && !VARIABLES.includes(name) ? nearest(name, VARIABLES) : []
    if (meant !== undefined)
      findings.push(warning(`unknown variable ${name}`, `Did you mean ${meant}?`))
  }
  if (LOCKSTEP_STATE_DIR && !LOCKSTEP_STATE_DIR.startsWith('/')) {
    const fix = {
      text: 'Use an absolute path',
      command: `export LOCKSTEP_STATE_DIR=${shellWord(stateDirectory())}`,
    }
    findings.push(warning('LOCKSTEP_STATE_DIR depends on the working directory', fix))
  }
  if (LOCKSTEP_LOCK && lock !== null && LOCKSTEP_LOCK !== `dynamodb:${lock.text}`) {
    findings.push(warning('LOCKSTEP_LOCK differs from --lock', 'Use the same table for every run.'))
  }
  return findings.length > 0 ? findings : [ok('found no misspelled or conflicting variables')]
}

const SHARED = 0o077

export const checkState: Check = async () => {
  await checkStateFolder()
  await checkLockFolder(locksFolder())
  await prepareStateFolder()
  const folder = stateDirectory()
  if (((await modeOf(folder)) & SHARED) === 0) return [ok(`prepared the state folder ${folder}`)]
  const fix = { text: 'Make it private', command: `chmod 700 ${shellWord(folder)}` }
  return [warning(`other users have access to the state folder ${folder}`, fix)]
}

export const checkTemp: Check = async () => {
  const folder = checkTempFolder()
  if (isProtected(folder)) return [ok(`can write temporary files in ${folder}`)]
  const fix = 'Unless this host or container has only one account, set TMPDIR to a private folder.'
  return [warning(`other users can replace temporary files in ${folder}`, fix)]
}

const WRITABLE_BY_OTHERS = 0o022
const STICKY = 0o1000

export const checkStoreFolder: Check = async ({ store }) => {
  if (store?.form.kind !== 'file') return []
  const folder = dirname(absolutePath(store.form.path))
  const mode = await modeOf(folder)
  if (!(mode & WRITABLE_BY_OTHERS) || mode & STICKY) return []
  const fix = { text: 'Protect the folder', command: `chmod go-w ${shellWord(folder)}` }
  return [warning(`other users can replace the store in ${folder}`, fix)]
}

/** 0 if it doesn't exist. */
const modeOf = async (path: string): Promise<number> => (await orNull(stat(path)))?.mode ?? 0

import { stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { nearest, shellWord } from '../common/text.js'
import { formatFileError } from '../host/files/file-error.js'
import { probeFolderOf } from '../host/files/write-atomically.js'
import { absolutePath, stateDirectory } from '../host/folders.js'
import { canAsk } from '../host/terminal/prompt.js'
import { type Finding, failure, ok, skipped, warning } from './finding.js'
import type { Check } from './job.js'

export const checkTerminal: Check = async () => {
  if (!canAsk()) return [skipped('terminal', "there is none, so a rotation needs --yes and can't prompt")]
  const { SSH_CONNECTION, TMUX, STY } = process.env
  if (!SSH_CONNECTION || TMUX || STY) return [ok('terminal', 'can prompt')]
  return [warning('terminal', 'losing the SSH connection pauses a rotation', 'tmux new -s lockstep   work in tmux')]
}

const VARIABLES = 'CLOUDHSM_CLI CLOUDHSM_CLI_CONFIG CMU CMU_CONFIG FILE LOCK REGIONS STATE_DIR STORE_PASSPHRASE'
  .split(' ')
  .map((name) => `LOCKSTEP_${name}`)

/** Finds variables that are misspelled, or contradict each other or the job. */
export const checkEnvironment: Check = async ({ lock }) => {
  const { LOCKSTEP_STATE_DIR, LOCKSTEP_LOCK } = process.env
  const findings: Finding[] = []
  for (const name of Object.keys(process.env)) {
    const [meant] = /^LOCKSTEP_(?!SIM_)/.test(name) && !VARIABLES.includes(name) ? nearest(name, VARIABLES) : []
    if (meant !== undefined) findings.push(warning(name, 'is unknown', `Did you mean ${meant}?`))
  }
  if (LOCKSTEP_STATE_DIR && !LOCKSTEP_STATE_DIR.startsWith('/')) {
    const fix = `export LOCKSTEP_STATE_DIR=${shellWord(stateDirectory())}   use an absolute path`
    findings.push(warning('LOCKSTEP_STATE_DIR', 'depends on the working directory', fix))
  }
  if (LOCKSTEP_LOCK && lock !== null && LOCKSTEP_LOCK !== `dynamodb:${lock.text}`) {
    findings.push(warning('LOCKSTEP_LOCK', 'differs from --lock', 'Use the same table for every run.'))
  }
  return findings.length > 0 ? findings : [ok('environment', 'no conflicting variables')]
}

const SHARED = 0o077
const WRITABLE_BY_OTHERS = 0o022
const STICKY = 0o1000

/** The state folder, the folder for the utility's client configs and logs, and the folder of a file store. */
export const checkFolders: Check = async ({ store }) => {
  const state = stateDirectory()
  const findings = [await checkWritable(state, 'LOCKSTEP_STATE_DIR'), await checkWritable(tmpdir(), 'TMPDIR')]
  if ((await modeOf(state)) & SHARED) {
    findings.push(warning(state, 'is open to other users', `chmod 700 ${shellWord(state)}   make it private`))
  }
  if (store?.form.kind !== 'file') return findings
  const folder = dirname(absolutePath(store.form.path))
  const mode = await modeOf(folder)
  if (mode & WRITABLE_BY_OTHERS && !(mode & STICKY)) {
    findings.push(warning(folder, 'lets other users replace the store', `chmod go-w ${shellWord(folder)}   protect it`))
  }
  return findings
}

const checkWritable = async (folder: string, variable: string): Promise<Finding> => {
  let existing = folder
  while (existing !== dirname(existing) && (await modeOf(existing)) === 0) existing = dirname(existing)
  return probeFolderOf(join(existing, 'lockstep')).then(
    () => ok(folder, existing === folder ? 'is writable' : 'can be created'),
    (error: unknown) =>
      failure(folder, `isn't writable: ${existing} ${formatFileError(error)}`, `Set ${variable} to a writable folder.`),
  )
}

/** 0 if it doesn't exist. */
const modeOf = (path: string): Promise<number> =>
  stat(path).then(
    ({ mode }) => mode,
    () => 0,
  )

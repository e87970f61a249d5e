import { stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { nearest } from '../common/text.js'
import { findClosedFolder, findModeKeeper, isExposed } from '../host/files/exposure.js'
import {
  absolutePath,
  checkStateFolder,
  checkTempFolder,
  isProtected,
  locksFolder,
  prepareStateFolder,
  STICKY,
  stateDirectory,
} from '../host/folders.js'
import { checkLockFolder } from '../locks/machine-locks.js'
import { type Finding, ok, warning } from './finding.js'
import { type Check, orNull } from './job.js'

export const checkTerminal: Check = async ({ canAsk }) => {
  if (!canAsk) return [ok({ code: 'NO_TERMINAL' })]
  const { SSH_CONNECTION, TMUX, STY } = process.env
  if (!SSH_CONNECTION || TMUX || STY) return [ok({ code: 'TERMINAL' })]
  return [warning({ code: 'SSH_MAY_DROP' })]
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
    if (meant !== undefined) findings.push(warning({ code: 'VARIABLE_MISSPELLED', name, meant }))
  }
  if (LOCKSTEP_STATE_DIR && !LOCKSTEP_STATE_DIR.startsWith('/')) {
    findings.push(warning({ code: 'STATE_RELATIVE', folder: stateDirectory() }))
  }
  if (LOCKSTEP_LOCK && lock !== null && LOCKSTEP_LOCK !== `dynamodb:${lock.text}`) {
    findings.push(warning({ code: 'LOCK_VARIABLE_DIFFERS' }))
  }
  return findings.length > 0 ? findings : [ok({ code: 'VARIABLES_FINE' })]
}

export const checkState: Check = async () => {
  await checkStateFolder()
  await checkLockFolder(locksFolder())
  await prepareStateFolder()
  const folder = stateDirectory()
  if (!isExposed(folder, 'use')) return [ok({ code: 'STATE_PREPARED', folder })]
  return [warning({ code: 'STATE_SHARED', folder, keeper: findModeKeeper(folder) })]
}

export const checkTemp: Check = async () => {
  const folder = checkTempFolder()
  if (isProtected(findClosedFolder(folder) ?? folder))
    return [ok({ code: 'TEMP_WRITABLE', folder })]
  return [warning({ code: 'TEMP_SHARED', folder })]
}

export const checkStoreFolder: Check = async ({ store }) => {
  if (store?.form.kind !== 'file') return []
  const folder = dirname(absolutePath(store.form.path))
  if (!isExposed(folder, 'write') || (await modeOf(folder)) & STICKY) return []
  return [warning({ code: 'STORE_FOLDER_SHARED', folder, keeper: findModeKeeper(folder) })]
}

/** 0 if it doesn't exist. */
const modeOf = async (path: string): Promise<number> => (await orNull(stat(path)))?.mode ?? 0

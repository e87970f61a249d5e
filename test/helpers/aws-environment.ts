import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeEach } from '@jest/globals'
import { tempFolders } from './temp-folder.js'

/** Removes the variables of AWS, lockstep and proxies, but not the one that keeps the SDK quiet. */
export const clearSettings = (): void => {
  for (const name of Object.keys(process.env))
    if (/^(AWS(?!_SDK_JS_NODE)|LOCKSTEP)_|_proxy$/i.test(name)) delete process.env[name]
}

/**
 * Gives each test an environment without AWS settings. Returns a function that writes its AWS
 * config file.
 */
export const awsEnvironment = (): ((config: string) => Promise<void>) => {
  const newFolder = tempFolders()
  const saved = { ...process.env }
  let file: string
  beforeEach(async () => {
    const folder = await newFolder()
    file = join(folder, 'config')
    clearSettings()
    Object.assign(process.env, {
      LOCKSTEP_STATE_DIR: folder,
      AWS_CONFIG_FILE: file,
      AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
      AWS_EC2_METADATA_DISABLED: 'true',
    })
  })
  afterAll(() => {
    process.env = saved
  })
  return (config) => writeFile(file, config)
}

import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import {
  type FamilyContext,
  type OpenFamilyOptions,
  openFamily,
} from '../../../src/family/context/family.js'
import { parseSettings } from '../../../src/family/settings/settings-file.js'
import type { RecordingIo } from '../../harness/io.js'
import { A, AP, B, C, EU, US, USER } from '../../world/layout.js'

/** Writes settings with two families into a folder, and opens the one that has these keys. */
export async function openInFolder(
  folder: string,
  io: RecordingIo,
  keys: object = {},
  options?: OpenFamilyOptions,
): Promise<FamilyContext> {
  const payments = {
    source: `${US}/${A}`,
    destinations: [`${EU}/${B}`, `${AP}/${C}`],
    users: [USER],
    state: 'file:state',
    ...keys,
  }
  const text = JSON.stringify({ families: { other: {}, payments } })
  const path = join(folder, 'settings.yaml')
  await writeFile(path, text)
  return openFamily(parseSettings(text, path).family('payments'), io, options)
}

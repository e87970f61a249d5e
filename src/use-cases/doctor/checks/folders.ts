import { dirname } from 'node:path'
import type { Check } from '../check.js'
import { type Finding, failure, ok, warning } from '../finding.js'

/** Any right of the group and of others; and that of writing there, unless only owners may take files away. */
const OPEN = 0o077
const WRITABLE = 0o022
const STICKY = 0o1000

/** Whether state can be kept, and nobody else reads it, or puts another store or configuration in place of ours. */
export const checkFolders: Check = async ({ job, host }) => {
  const { stateDirectory } = host
  const own = await host.place(stateDirectory)
  const findings: Finding[] = []
  if (own.unwritable !== null) {
    findings.push(
      failure(stateDirectory, `${own.unwritable}, and journals have to be written there`, [
        'export LOCKSTEP_STATE_DIR=FOLDER   with one that can be written',
      ]),
    )
  } else if (own.mode !== null && (own.mode & OPEN) !== 0) {
    findings.push(warning(stateDirectory, 'is open to other users of this machine', [`chmod 700 ${stateDirectory}`]))
  } else {
    findings.push(ok(stateDirectory, own.mode === null ? 'can be made, for state' : 'keeps state, and is private'))
  }
  const files = job.store?.path ? [job.store.path] : []
  for (const folder of new Set(files.map((path) => dirname(path)))) {
    const { mode } = await host.place(folder)
    if (mode === null || (mode & WRITABLE) === 0 || (mode & STICKY) !== 0) continue
    findings.push(warning(folder, 'lets other users of this machine replace what is in it', [`chmod go-w ${folder}`]))
  }
  return findings
}

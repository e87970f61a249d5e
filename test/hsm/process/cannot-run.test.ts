import { chmod, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { managementUtility } from '../../../../src/adapters/utilities/cmu/console.js'
import type { HsmConsole } from '../../../../src/domain/hsm-console.js'
import type { RosterEntry } from '../../../../src/domain/roster.js'
import { consoleOn } from '../../../helpers/cli-bench.js'
import { operatorErrorOf } from '../../../helpers/errors.js'
import { rosterOf } from '../../../helpers/rotation.js'
import { tempFolders } from '../../../helpers/temp-folder.js'

const newFolder = tempFolders()
const [server] = rosterOf(1, 1) as [RosterEntry, RosterEntry]

const UTILITIES: Readonly<Record<string, (path: string) => HsmConsole>> = {
  cmu: (path) =>
    managementUtility({
      path,
      configFor: () => ({ servers: [] }),
      limits: { startupMs: 20_000, commandMs: 20_000, goodbyeMs: 500 },
      environment: { PATH: process.env['PATH'] },
      now: () => new Date(),
    }),
  'cloudhsm-cli': (path) => consoleOn(path, [server]),
}

const LOADER = 'utility: error while loading shared libraries: libssl.so.1.1: cannot open shared object file'
const GLIBC = "utility: /lib64/libc.so.6: version `GLIBC_2.34' not found (required by utility)"

/** What stands in the file of the program, and what has to be said of it. */
const PROGRAMS: Readonly<Record<string, readonly [() => Promise<string | Buffer>, string]>> = {
  'lacks a library': [async () => `#!/bin/sh\necho '${LOADER}' >&2\nexit 127\n`, `${LOADER} | exit 127`],
  'wants a newer system': [
    async () => `#!/bin/sh\necho "${GLIBC.replace('`', '\\`')}" >&2\nexit 1\n`,
    `${GLIBC} | exit 1`,
  ],
  'has no interpreter': [async () => '#!/no/such/interpreter\n', 'exit 12'],
  'was copied in part': [async () => (await readFile(process.execPath)).subarray(0, 200), 'exit'],
  crashes: [async () => '#!/bin/sh\nkill -SEGV $$\n', 'it crashed'],
}

describe.each(Object.keys(UTILITIES))('%s as a program', (utility) => {
  test.each(Object.keys(PROGRAMS))('that %s is named, and no HSM', async (name) => {
    const path = join(await newFolder(), 'utility')
    const [content, words] = PROGRAMS[name] ?? [async () => '', '']
    await writeFile(path, await content())
    await chmod(path, 0o755)
    const error = await operatorErrorOf(() => UTILITIES[utility]?.(path).open([server]))
    expect(error.code).toBe('UTILITY_CANNOT_RUN')
    expect(error.message).toContain(`"${path}" cannot run on this machine: `)
    expect(error.message).toContain(words)
    expect(error.message).not.toContain(server.hsmId)
  })
})

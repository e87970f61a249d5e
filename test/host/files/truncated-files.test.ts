import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { readAccounts } from '../../../src/aws/accounts-file.js'
import { updatedCliConfig } from '../../../src/client-config/cloudhsm-cli.js'
import { readConfig } from '../../../src/client-config/config-file.js'
import { twoClones } from '../../helpers/clusters.js'
import { worded } from '../../helpers/errors.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const newFolder = tempFolders()

interface ReadFile {
  readonly path: string
  readonly reads: readonly (() => Promise<unknown>)[]
}

const { a } = twoClones()

const FILES: readonly (readonly [string, () => Promise<ReadFile>, readonly string[]])[] = [
  [
    'client config',
    async () => {
      const path = join(await newFolder(), 'merged.cfg')
      const document = updatedCliConfig(new Map([[a.clusterId, [{ eniIp: '10.1.0.2' as never }]]]))
      await writeFile(path, JSON.stringify(document))
      return {
        path,
        reads: [() => readConfig(path)],
      }
    },
    ['CONFIG_MALFORMED', 'CONFIG_UNREADABLE'],
  ],
  [
    'accounts file',
    async () => {
      const path = join(await newFolder(), 'accounts.yaml')
      await writeFile(path, 'accounts:\n  - {profile: prod, regions: [eu-west-1]}\n')
      return { path, reads: [() => readAccounts(path)] }
    },
    ['BAD_ACCOUNTS', 'ACCOUNTS_UNREADABLE'],
  ],
]

/** The value, or the code of an error that has advice. Any other error is a bug. */
const outcomeOf = async (read: () => Promise<unknown>): Promise<unknown> => {
  try {
    return { value: await read() }
  } catch (error) {
    if (worded(error).next.length === 0) throw error
    return worded(error).code
  }
}

/**
 * What a power failure can leave: the beginning of the file, of any length, or nothing but zeros in
 * its blocks.
 */
const leftovers = (whole: Buffer): readonly Buffer[] => {
  const atAnEnd = (length: number) => length < 20 || length > whole.length - 20
  const lengths = [...whole.keys()].filter((length) => atAnEnd(length) || length % 13 === 0)
  return [...lengths.map((length) => whole.subarray(0, length)), Buffer.alloc(whole.length)]
}

describe('a truncated file', () => {
  test.each(
    FILES,
  )('a truncated %s is refused, or read like the whole file', async (_, make, codes) => {
    const { path, reads } = await make()
    const whole = await readFile(path)
    const wanted = await Promise.all(reads.map(outcomeOf))
    for (const bytes of leftovers(whole)) {
      for (const [index, read] of reads.entries()) {
        await writeFile(path, bytes)
        const outcome = await outcomeOf(read)
        if (!codes.includes(String(outcome)))
          expect([bytes.length, outcome]).toEqual([bytes.length, wanted[index]])
      }
    }
    for (const read of reads) {
      await writeFile(path, '')
      expect(codes).toContain(await outcomeOf(read))
    }
  })
})

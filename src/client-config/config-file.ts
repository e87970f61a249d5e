import { existsSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { createPatch, FILE_HEADERS_ONLY } from 'diff'
import { toDotPath } from 'zod/v4/core'
import type { Cluster } from '../clusters/cluster.js'
import { LockstepError, parseJson } from '../common/errors.js'
import { readText, writeFileAtomically } from '../common/files.js'
import { CLI_PORT, inheritFromCli } from './cloudhsm-cli.js'
import { CMU_PORT, inheritFromCmu } from './cmu.js'
import type { Inheritance, KnownClusters, RoutedCluster } from './inheritance.js'
import { type CliConfigDocument, type CmuConfigDocument, cliSchema, cmuSchema } from './schemas.js'

/** A client config has the format of its utility. */
export type ClientConfig =
  | { readonly utility: 'cmu'; readonly document: CmuConfigDocument }
  | { readonly utility: 'cloudhsm-cli'; readonly document: CliConfigDocument }

/** Each utility connects to the HSMs on its own port. */
export const PORTS = { 'cloudhsm-cli': CLI_PORT, cmu: CMU_PORT } as const

/** Finds what a cluster takes from a client config of either utility. */
export function inheritFrom(
  config: ClientConfig | null,
  member: Cluster | RoutedCluster,
  known: KnownClusters,
): Inheritance<unknown> {
  return config?.utility === 'cmu'
    ? inheritFromCmu(config.document, member, known)
    : inheritFromCli(config?.document, member, known)
}

/** This is the file that `config generate` writes. */
interface ConfigFile {
  /** It's null if the file is missing or empty. */
  readonly config: ClientConfig | null
  /**
   * Returns what `write` would change, as a unified diff. It's empty if at most the layout differs.
   */
  diff(config: ClientConfig): string
  /** Replaces the file atomically, and keeps its owner, mode and indentation. */
  write(config: ClientConfig): Promise<void>
}

/**
 * Reads a client config of either utility.
 * @throws {LockstepError} `FILE_UNUSABLE`, `CLIENT_CONFIG_UNUSABLE`
 */
export async function readConfig(path: string): Promise<ClientConfig> {
  return parseConfig(path, await readText(path))
}

/** Reads a client config that is to be updated or created. It throws like `readConfig`. */
export async function openConfigFile(path: string): Promise<ConfigFile> {
  const text = existsSync(path) ? await readText(path) : ''
  const config = text === '' ? null : parseConfig(path, text)
  const indent = /^[ \t]+(?=\S)/m.exec(text)?.[0] ?? 4
  function render({ document }: ClientConfig): string {
    const rendered = `${JSON.stringify(document, null, indent)}\n`
    // Another cluster in the file may already have the address of a new HSM.
    parseConfig(`the update of ${path}`, rendered)
    return rendered
  }
  return {
    config,
    diff(next) {
      if (isDeepStrictEqual(config, next)) return ''
      return createPatch(path, text, render(next), undefined, undefined, {
        context: 3,
        headerOptions: FILE_HEADERS_ONLY,
      })
    },
    write: (next) => writeFileAtomically(path, render(next)),
  }
}

/** Its error shows no value, because the path may name a file with a password. */
function parseConfig(name: string, text: string): ClientConfig {
  const utility = /"clusters"\s*:/.test(text) ? 'cloudhsm-cli' : 'cmu'
  const document = parseJson(text)
  const issue = (utility === 'cmu' ? cmuSchema : cliSchema).safeParse(document).error?.issues[0]
  // The schema's copy would have its keys in another order.
  if (issue === undefined) return { utility, document } as ClientConfig
  const reason =
    issue.path.length === 0
      ? "It isn't a JSON object."
      : `${toDotPath(issue.path)}: ${issue.message}`
  throw new LockstepError(
    'CLIENT_CONFIG_UNUSABLE',
    `${name} isn't a valid client config\n${reason}`,
    { hints: ['Correct the file, or name another one.'] },
  )
}

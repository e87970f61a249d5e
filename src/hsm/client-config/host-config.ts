import { existsSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { type output, toDotPath } from 'zod/v4/core'
import { LockstepError, Message } from '../../core/errors/errors.js'
import { type HsmEndpoint, hasAddress } from '../../core/model/cluster.js'
import type { UtilityName } from '../../core/model/utility.js'
import { readText } from '../../core/os/files.js'
import { parseJson } from '../../core/text/json.js'
import { lineOfSyntaxError, parseJsonc } from '../../core/text/jsonc.js'
import { cliConfigSchema, cliEntries } from './cloudhsm-cli.js'
import { cmuConfigSchema, cmuEntries, numberedServers } from './cmu.js'
import type { ConfigEntry } from './entries.js'
import { configPath, type Installation, UTILITY_LOCATIONS } from './installation.js'

const SCHEMAS = { cmu: cmuConfigSchema, 'cloudhsm-cli': cliConfigSchema } satisfies Record<
  UtilityName,
  unknown
>

/** The parsed JSON of a client config, and the utility whose format it has. */
export type ClientConfig = {
  [Name in UtilityName]: {
    readonly utility: Name
    readonly document: output<(typeof SCHEMAS)[Name]>
  }
}[UtilityName]

/** What lockstep has read from a client config on this host. */
export interface HostConfig {
  readonly path: string
  /** The addresses, certificates and keys of each cluster or server. */
  readonly entries: readonly ConfigEntry[]
  /** CMU's hostnames, indexed by server ID. Empty for CloudHSM CLI. */
  readonly servers: readonly string[]
  /** The whole file, for generating a config from it. Null if the host has no such file. */
  readonly content: ClientConfig | null
}

/**
 * Reads the client config that AWS's utility uses on this host. Sessions, `config generate`,
 * `users sync` and `doctor` all start from it. A missing file is an error, except at AWS's default
 * path, where it counts as empty.
 * @throws {LockstepError} `FILE_UNUSABLE`, `CLIENT_CONFIG_UNUSABLE`
 */
export async function readHostConfig(
  utility: UtilityName,
  { clientConfig }: Installation = {},
): Promise<HostConfig> {
  const path = configPath(utility, clientConfig)
  if (path === UTILITY_LOCATIONS[utility].config && !existsSync(path)) {
    return { path, entries: [], servers: [], content: null }
  }
  const config = parseHostConfig(path, await readText(path))
  requireUtility(config, utility)
  return config
}

/**
 * Parses a client config of either utility. Errors quote no value from the file, because a wrong
 * path may lead to a file that contains a password.
 * @throws {LockstepError} `CLIENT_CONFIG_UNUSABLE`
 */
export function parseHostConfig(path: string, text: string): HostConfig {
  const content = parseContent(path, text)
  const locate = locateFile.bind(null, dirname(path))
  switch (content.utility) {
    case 'cloudhsm-cli':
      return { path, entries: cliEntries(content.document, locate), servers: [], content }
    case 'cmu':
      return {
        path,
        entries: cmuEntries(content.document, locate),
        servers: numberedServers(content.document),
        content,
      }
  }
}

/**
 * Returns an HSM's server ID in the host's CMU config, or null if it has none. With CMU, `hsms` has
 * a single HSM.
 */
export function serverIdOf(
  { servers }: Pick<HostConfig, 'servers'>,
  { hsms }: { readonly hsms: readonly HsmEndpoint[] },
): number | null {
  const serverId = servers.findIndex((hostname) => hsms.some((hsm) => hasAddress(hsm, hostname)))
  return serverId < 0 ? null : serverId
}

/**
 * Checks that a client config has this utility's format. A missing file passes.
 * @throws {LockstepError} `CLIENT_CONFIG_UNUSABLE` if the file is for the other utility
 */
export function requireUtility({ path, content }: HostConfig, utility: UtilityName): void {
  if (content === null || content.utility === utility) return
  throw new LockstepError(
    'CLIENT_CONFIG_UNUSABLE',
    `${path} is a client config for ${content.utility}, not for ${utility}`,
    `Use a different file, or set the utility to ${content.utility}.`,
  )
}

/**
 * Detects which utility a client config is for, and validates it. AWS publishes no schema, so ours
 * check only what lockstep reads, and let other keys pass.
 */
function parseContent(path: string, text: string): ClientConfig {
  // CMU 3.4.4 takes comments and trailing commas. CloudHSM CLI isn't known to.
  const jsonc = parseJsonc(text)
  const utility = 'clusters' in Object(jsonc) ? 'cloudhsm-cli' : 'cmu'
  const document = utility === 'cmu' ? jsonc : parseJson(text)
  const issue = SCHEMAS[utility].safeParse(document).error?.issues[0]
  // Return the original document, because zod's copy would have its keys in another order.
  if (issue === undefined) return { utility, document } as ClientConfig
  const line = lineOfSyntaxError(text, utility !== 'cmu')
  const notJson = line
    ? `Its JSON has a mistake in line ${line}, or just before it.`
    : "It isn't a JSON object."
  const reason = issue.path.length === 0 ? notJson : `${toDotPath(issue.path)}: ${issue.message}`
  throw new LockstepError(
    'CLIENT_CONFIG_UNUSABLE',
    new Message(`${path} isn't a valid client config`, reason),
    'Correct the file, or use a different one.',
  )
}

/**
 * Makes a path that appears in a client config absolute, because sessions run in another folder. A
 * relative path is tried in the config's folder and then in the current folder, since people start
 * the utility in one of the two.
 */
function locateFile(configFolder: string, path: string): string {
  const besideConfig = resolve(configFolder, path)
  return [besideConfig, resolve(path)].find(existsSync) ?? besideConfig
}

import { isDeepStrictEqual } from 'node:util'
import { createPatch, FILE_HEADERS_ONLY } from 'diff'
import { activeHsms, type Cluster } from '../clusters/cluster.js'
import { LockstepError } from '../common/errors.js'
import { decodeText, readText } from '../host/files/decode-text.js'
import { faultOf } from '../host/files/file-error.js'
import { readWholeFile } from '../host/files/open-file.js'
import { requireOwnKind, writeOut } from '../host/files/out-file.js'
import { parseDocument } from '../host/files/parse-document.js'
import { CLI_PORT, inheritFromCli } from './cloudhsm-cli.js'
import { CMU_PORT, inheritFromCmu } from './cmu.js'
import type { Inheritance, Surroundings } from './inheritance.js'
import { type CliConfigDocument, type CmuConfigDocument, cliSchema, cmuSchema } from './schemas.js'

/** A client config, in the format of its utility. */
export type ClientConfig =
  | { readonly utility: 'cmu'; readonly document: CmuConfigDocument }
  | { readonly utility: 'cloudhsm-cli'; readonly document: CliConfigDocument }

/** Each utility connects to the HSMs on its own port. */
export const PORTS = { 'cloudhsm-cli': CLI_PORT, cmu: CMU_PORT } as const

/** Finds what a cluster takes from a client config of either utility. */
export const inheritFrom = (
  config: ClientConfig | null,
  cluster: Cluster,
  surroundings: Surroundings,
): Inheritance<unknown> => {
  const member = { clusterId: cluster.clusterId, hsms: activeHsms(cluster) }
  return config?.utility === 'cmu'
    ? inheritFromCmu(config.document, member, surroundings)
    : inheritFromCli(config?.document, member, surroundings)
}

const MAX_BYTES = 4 * 1024 * 1024

/** The file that `config generate` writes. */
interface ConfigFile {
  /** Null if the file is missing or empty. */
  readonly config: ClientConfig | null
  /** What `write` would change, as a unified diff. Empty if at most the layout differs. */
  diff(config: ClientConfig): string
  /** Replaces the file atomically. Keeps its owner, mode and indentation. */
  write(config: ClientConfig): Promise<void>
}

/** @throws {LockstepError} `CONFIG_UNREADABLE`, `CONFIG_MALFORMED` */
export const readConfig = async (path: string): Promise<ClientConfig> =>
  parseConfig(path, await readText(path).catch((error) => Promise.reject(unreadable(path, error))))

/**
 * @throws {LockstepError} those of `readConfig`; `OUT_UNWRITABLE` if the file isn't a
 *   client config
 */
export const openConfigFile = async (path: string): Promise<ConfigFile> => {
  const exists = (await requireOwnKind(path, 'configuration')) !== null
  const { stats, text } = exists ? readExisting(path) : { stats: null, text: '' }
  const config = text === '' ? null : parseConfig(path, text)
  const indent = /^[ \t]+(?=\S)/m.exec(text)?.[0] ?? 4
  const render = ({ document }: ClientConfig) => {
    const rendered = `${JSON.stringify(document, null, indent)}\n`
    // Another cluster in the file may already have the address of a new HSM.
    parseConfig(path, rendered, { isUpdate: true })
    return rendered
  }
  const access = stats === null ? { mode: 0o600 } : { mode: stats.mode & 0o7777, owner: stats }
  return {
    config,
    diff: (next) =>
      isDeepStrictEqual(config, next)
        ? ''
        : createPatch(path, text, render(next), undefined, undefined, {
            context: 3,
            headerOptions: FILE_HEADERS_ONLY,
          }),
    write: (next) => writeOut(path, render(next), { ...access, written: 'configuration' }),
  }
}

/**
 * The new file gets the content, owner and mode of this one, so they must not come from another
 * account's link.
 */
const readExisting = (path: string) => {
  try {
    const { bytes, stats } = readWholeFile(path, MAX_BYTES)
    return { stats, text: decodeText(bytes) }
  } catch (error) {
    throw unreadable(path, error)
  }
}

const unreadable = (path: string, error: unknown) =>
  new LockstepError({ code: 'CONFIG_UNREADABLE', path, fault: faultOf(error) })

const parseConfig = (path: string, text: string, { isUpdate = false } = {}): ClientConfig => {
  const utility = /"clusters"\s*:/.test(text) ? 'cloudhsm-cli' : 'cmu'
  const result = parseDocument(text, utility === 'cmu' ? cmuSchema : cliSchema)
  if ('value' in result) return { utility, document: result.value } as ClientConfig
  throw new LockstepError({ code: 'CONFIG_MALFORMED', path, isUpdate, fault: result.fault })
}

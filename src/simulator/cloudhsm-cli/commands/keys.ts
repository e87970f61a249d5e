import { randomBytes } from 'node:crypto'
import type { ListedKey } from '../../hsm/key.js'
import type { KeyRequest } from '../../hsm/protocol.js'
import type { ClusterConnection } from '../runtime/cluster-connection.js'
import { type CliOption, splitListOption } from '../runtime/command-line.js'
import type { SimulatedCliSettings } from '../runtime/config.js'
import { CommandFailedError, fatalError } from '../runtime/errors.js'
import type { CliCommand } from '../runtime/program.js'
import {
  CONNECTION_LOST,
  checkAllSucceeded,
  checkNotBusy,
  commonRefusal,
  failureFor,
  refusalsIn,
  successesIn,
} from '../runtime/replies.js'
import { ASSUMED_CLI_TEXTS, CLI_TEXTS } from '../runtime/texts.js'
import {
  CLUSTER_ID,
  listOption,
  optionalOption,
  ROLE,
  requiredOption,
  USERNAME,
  userOf,
} from './options.js'

// Source: AWS CloudHSM User Guide, `cloudhsm_cli-key-*`.

const FILTER = listOption('filter', 'key-reference=0xabc, or conditions such as attr.label=NAME')
const ONE_KEY: CliOption = { ...FILTER, required: true }

/** One key of the cluster: its copy on each HSM that shows it. */
interface FoundKey extends ListedKey {
  readonly copies: ListedKey[]
  readonly hsmCount: number
}

/** Lists one page of keys. Assumed: the oldest comes first. */
export const keyListCommand: CliCommand = {
  name: 'key list',
  about: 'List the keys that the user owns or shares, and all public keys',
  options: [
    CLUSTER_ID,
    FILTER,
    optionalOption('max-items', 'The most keys to list; 10 if absent'),
    optionalOption('starting-token', 'The next_token of the page before'),
    { name: 'verbose', about: 'Show the users and all attributes of each key' },
  ],
  run: async (program, values) => {
    const [start, size] = [
      parseCount(values['starting-token'] ?? '0'),
      parseCount(values['max-items'] ?? '10'),
    ]
    const cluster = await program.connectLoggedIn(values['cluster-id'])
    const keys = await findKeys(cluster, splitListOption(values['filter']))
    const page = await readKeys(cluster, keys.slice(start, start + size))
    return {
      matched_keys: page.map('verbose' in values ? describeKey : describeBriefly),
      total_key_count: keys.length,
      returned_key_count: page.length,
      next_token: start + size < keys.length ? String(start + size) : undefined,
    }
  },
}

/** Shares a key in one cluster. Assumed: sharing it twice succeeds. */
export const keyShareCommand = shareCommand(
  'share',
  'Let another crypto user use a key',
  CLI_TEXTS.keyShared,
)

/** Ends a share in one cluster. Assumed: ending it twice succeeds. */
export const keyUnshareCommand = shareCommand(
  'unshare',
  'Stop sharing a key with a crypto user',
  CLI_TEXTS.keyUnshared,
)

/** Deletes a key in one cluster. Its clones keep theirs. */
export const keyDeleteCommand: CliCommand = {
  name: 'key delete',
  about: 'Delete a key',
  options: [CLUSTER_ID, ONE_KEY],
  run: async (program, values) => {
    const cluster = await program.connectLoggedIn(values['cluster-id'])
    const replies = await cluster.send({
      op: 'delete-key',
      reference: await findSingleKey(cluster, values['filter']),
    })
    checkAllSucceeded(replies, (...counts) =>
      ASSUMED_CLI_TEXTS.changeFailed('Key delete', ...counts),
    )
    return { message: CLI_TEXTS.keyDeleted }
  },
}

/**
 * Copies one key to every HSM of a clone. Assumed: it keeps its owner and attributes, and a key
 * that is there already stays as it is.
 */
export const keyReplicateCommand: CliCommand = {
  name: 'key replicate',
  about: 'Replicate a key from a source to a destination cluster',
  feature: 'multiCluster',
  options: [
    ONE_KEY,
    requiredOption('source-cluster-id', 'Source cluster ID'),
    requiredOption('destination-cluster-id', 'Destination cluster ID'),
  ],
  run: async (program, values) => {
    const { 'source-cluster-id': sourceId, 'destination-cluster-id': destinationId } = values
    if (sourceId === destinationId) throw new CommandFailedError(ASSUMED_CLI_TEXTS.sameCluster)
    const source = await program.connectLoggedIn(sourceId)
    const destination = await program.connectLoggedIn(destinationId, 'destination')
    const key = copyOf(
      await extractSingleKey(source, splitListOption(values['filter'])),
      program.settings,
    )
    destination.checkKeyAvailability()
    const replies = await destination.send({ op: 'insert-key', key })
    const failures = refusalsIn(replies).length
    if (failures > 0)
      throw new CommandFailedError(CLI_TEXTS.keyReplicateFailed(failures, replies.length))
    return {
      key: describeKey({ ...key, copies: [key], hsmCount: 1 }),
      message: CLI_TEXTS.keyReplicated,
    }
  },
}

function copyOf(key: ListedKey, settings: SimulatedCliSettings): ListedKey {
  const newReference = `0x0000${randomBytes(6).toString('hex')}`
  return {
    ...key,
    reference: settings.cliCopyKeepsReference ? key.reference : newReference,
    sharedWith: settings.cliCopyKeepsShares ? key.sharedWith : [],
  }
}

async function extractSingleKey(
  source: ClusterConnection,
  filter: readonly string[],
): Promise<ListedKey> {
  checkFilter(filter)
  const lists = await readFromHsms<{ keys: ListedKey[] }>(source, { op: 'extract-keys', filter })
  const copies = lists.flatMap(({ keys }) => keys)
  const count = new Set(copies.map(({ reference }) => reference)).size
  if (copies[0] === undefined) throw new CommandFailedError(ASSUMED_CLI_TEXTS.noSuchKey)
  if (count > 1) throw new CommandFailedError(ASSUMED_CLI_TEXTS.severalKeys(count))
  if (copies.length < lists.length) throw new CommandFailedError(CLI_TEXTS.keyInconsistent)
  return copies[0]
}

function shareCommand(op: 'share' | 'unshare', about: string, message: string): CliCommand {
  return {
    name: `key ${op}`,
    about,
    options: [CLUSTER_ID, ONE_KEY, USERNAME, ROLE],
    run: async (program, values) => {
      const cluster = await program.connectLoggedIn(values['cluster-id'])
      const { name, role } = userOf(values)
      if (role !== 'crypto-user') throw new CommandFailedError(CLI_TEXTS.noSuchUser)
      const replies = await cluster.send({
        op,
        name,
        reference: await findSingleKey(cluster, values['filter']),
      })
      checkAllSucceeded(replies, (...counts) =>
        ASSUMED_CLI_TEXTS.changeFailed(`Key ${op}`, ...counts),
      )
      return { message }
    },
  }
}

/** Sends a read to every HSM, and returns the successful replies. Lost HSMs are omitted. */
async function readFromHsms<T>(cluster: ClusterConnection, request: KeyRequest): Promise<T[]> {
  cluster.checkKeyAvailability()
  const replies = await cluster.send<T>(request)
  checkNotBusy(replies)
  const status = commonRefusal(replies)
  if (status) throw status === CONNECTION_LOST ? fatalError(status.text) : failureFor(status)
  return successesIn(replies)
}

function checkFilter(filter: readonly string[]): void {
  const invalid = filter.find(
    (condition) => !/^key-reference=0x[\da-fA-F]+$|^attr\.[\w-]+=/.test(condition),
  )
  if (invalid !== undefined) throw new CommandFailedError(ASSUMED_CLI_TEXTS.invalidFilter(invalid))
}

/** Returns the references of the keys that any HSM shows. */
async function findKeys(cluster: ClusterConnection, filter: readonly string[]): Promise<string[]> {
  checkFilter(filter)
  const lists = await readFromHsms<{ references: readonly string[] }>(cluster, {
    op: 'list-keys',
    filter,
  })
  return [...new Set(lists.flatMap(({ references }) => references))]
}

async function findSingleKey(
  cluster: ClusterConnection,
  filter: string | undefined,
): Promise<string> {
  const [reference, ...others] = await findKeys(cluster, splitListOption(filter))
  if (reference === undefined) throw new CommandFailedError(ASSUMED_CLI_TEXTS.noSuchKey)
  if (others.length > 0)
    throw new CommandFailedError(ASSUMED_CLI_TEXTS.severalKeys(others.length + 1))
  return reference
}

async function readKeys(
  cluster: ClusterConnection,
  references: readonly string[],
): Promise<FoundKey[]> {
  const lists = await readFromHsms<{ keys: readonly ListedKey[] }>(cluster, {
    op: 'describe-keys',
    references,
  })
  const found = new Map<string, FoundKey>()
  for (const key of lists.flatMap(({ keys }) => keys)) {
    const merged = found.get(key.reference) ?? { ...key, copies: [], hsmCount: lists.length }
    merged.copies.push(key)
    found.set(key.reference, merged)
  }
  return references.flatMap((reference) => found.get(reference) ?? [])
}

function parseCount(text: string): number {
  if (!/^\d+$/.test(text)) throw new CommandFailedError(ASSUMED_CLI_TEXTS.notANumber(text))
  return Number(text)
}

/**
 * Returns a key as `--verbose` shows it. Assumed: one that the user sees on only some HSMs has
 * `inconsistent` coverage.
 */
export function describeKey({ reference, attributes, copies, hsmCount }: FoundKey): object {
  const info = {
    'key-owners': describeUsers(
      copies.flatMap(({ owner }) => owner ?? []),
      hsmCount,
    ),
    'shared-users': describeUsers(
      copies.flatMap(({ sharedWith }) => sharedWith),
      hsmCount,
    ),
    'key-quorum-values': { 'manage-key-quorum-value': 0, 'use-key-quorum-value': 0 },
    'cluster-coverage': coverage(copies.length, hsmCount),
  }
  return { 'key-reference': reference, 'key-info': info, attributes }
}

function describeBriefly({ reference, attributes }: FoundKey): object {
  return { 'key-reference': reference, attributes: { label: attributes['label'] } }
}

/**
 * Returns a key's owners or shared users, each with its coverage.
 * @param names has each user once for each HSM that names it
 */
function describeUsers(names: readonly string[], hsmCount: number): object[] {
  return [...new Set(names)].map((username) => ({
    username,
    'key-coverage': coverage(names.filter((name) => name === username).length, hsmCount),
  }))
}

function coverage(copies: number, hsmCount: number): string {
  return copies === hsmCount ? 'full' : 'inconsistent'
}

import type { Target } from '../../../src/hsm/api/target.js'
import type { CliDialog } from '../../../src/hsm/cloudhsm-cli/commands.js'
import { listKeys } from '../../../src/hsm/cloudhsm-cli/list-keys.js'

/** Returns an answer as CloudHSM CLI prints it. */
export function printed(data: unknown, code = 0): string {
  return JSON.stringify({ error_code: code, data }, null, 2)
}

/** Returns the data of a `key list` that fits on one page. */
export function pageOf(...keys: readonly object[]) {
  return {
    matched_keys: keys,
    total_key_count: keys.length,
    returned_key_count: keys.length,
  }
}

/** Lists the keys of a program that answers with this data. */
export function readKeys(data: unknown) {
  const dialog = { typeLine: async () => ({ text: printed(data), verbatim: printed(data) }) }
  return listKeys(dialog as unknown as CliDialog, { clusterId: 'cluster-aaaaaaaaaaa' } as Target)
}

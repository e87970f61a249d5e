import { isDeepStrictEqual } from 'node:util'
import { LockstepError, parseJson } from '../common/errors.js'
import { runShell } from '../host/shell/run-shell.js'
import { formatDocument, parseDocument, StoreDocument } from './document.js'
import { DocumentStore } from './document-store.js'
import type { Store } from './store.js'

const TIMEOUT_MS = 60_000
const MAX_BYTES = 16 * 1024 * 1024

/**
 * A store behind a shell command; docs/stores.md has the protocol. It has no lock, so two writers
 * can collide.
 */
export const commandStore = (command: string): Store => {
  // The command may contain a token, and messages are recorded and sent.
  const description = 'command:CMD'

  const run = async (action: 'read' | 'write', input = ''): Promise<string> => {
    const { error, stdout } = await runShell(command, {
      variables: { LOCKSTEP_STORE_ACTION: action },
      input,
      timeoutMs: TIMEOUT_MS,
      maxBytes: MAX_BYTES,
    })
    if (error === null) return stdout.toString().trim()
    throw new LockstepError({
      code: action === 'read' ? 'STORE_UNREADABLE' : 'STORE_UNWRITABLE',
      reason: 'command',
      detail: error,
    })
  }

  return new DocumentStore({
    description,
    // Only a write shows that, and the first one comes before any HSM is changed.
    checkWritable: async () => {},
    withLock: (work) => work(),
    async load() {
      const text = await run('read')
      return text === '' ? new StoreDocument() : parseDocument(text, description)
    },
    async save(document) {
      const text = formatDocument(document)
      await run('write', text)
      if (isDeepStrictEqual(parseJson(await run('read')), parseJson(text))) return
      throw new LockstepError({
        code: 'STORE_NOT_READ_BACK',
        reason: 'command',
        store: description,
      })
    },
  })
}

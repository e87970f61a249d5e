import { access, constants, lstat, mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { usageError } from '../common/errors.js'
import { fileTrouble, UnfitFile } from '../host/files/trouble.js'
import { writeAtomically } from '../host/files/write-atomically.js'
import type { DirectorySigner } from './signer.js'
import { CLOSED, describeRequest, formatRequest, type SigningRequest } from './signing-request.js'

/** Each of at most 32 HSMs needs 345 bytes. */
const LARGEST_ANSWER = 16 * 1024

/**
 * Writes a folder for each signing request into `directory`, and reads the signatures that people add to it.
 * @throws {OperatorError} `REQUEST_UNWRITABLE` (exit 2)
 */
export const directorySigner = async (directory: string): Promise<DirectorySigner> => {
  const unwritable = (error: unknown): never => {
    throw usageError('REQUEST_UNWRITABLE', `can't write signing requests: ${directory} ${fileTrouble(error)}`, [
      'Create or mount the directory first.',
    ])
  }
  await requireWritable(directory).catch(unwritable)
  return {
    post: async (request, token) => {
      const folder = await writeFolder(directory, request, token).catch(unwritable)
      return {
        folder,
        answers: () => readAnswers(folder),
        close: async (reason) => {
          const text = `${CLOSED}: ${reason}.\n\n${describeRequest(request)}.\n`
          await writeAtomically(join(folder, 'REQUEST.txt'), text, { mode: 0o644 }).catch(() => undefined)
        },
      }
    },
  }
}

/** The owner of a link could redirect requests. */
const requireWritable = async (directory: string): Promise<void> => {
  const found = await lstat(directory)
  if (found.isSymbolicLink()) throw new UnfitFile('is a link')
  if (!found.isDirectory()) throw new UnfitFile("isn't a directory")
  await access(directory, constants.W_OK)
}

/** The folder appears complete, and the newest sorts last. */
const writeFolder = async (directory: string, request: SigningRequest, token: Uint8Array): Promise<string> => {
  await requireWritable(directory)
  const time = new Date().toISOString().replace(/[-:.]/g, '')
  const name = `${time}-${request.number}-${request.clusterId}-${request.operation}`
  const [draft, folder] = [join(directory, `.${name}`), join(directory, name)]
  const files = {
    'REQUEST.txt': formatRequest(request),
    'request.json': `${JSON.stringify({ version: 1, ...request }, null, 2)}\n`,
    token,
  }
  await mkdir(draft)
  try {
    for (const [file, content] of Object.entries(files)) await writeFile(join(draft, file), content, { flag: 'wx' })
    await rename(draft, folder)
    return folder
  } finally {
    await rm(draft, { recursive: true, force: true })
  }
}

/** Skips what can't be read yet. Some file systems change the case of names. */
const readAnswers = async (folder: string): Promise<ReadonlyMap<string, Uint8Array>> => {
  const answers = new Map<string, Uint8Array>()
  for (const file of await readdir(folder).catch(() => [])) {
    const path = join(folder, file)
    const found = /^[^.].*\.sig$/i.test(file) ? await lstat(path).catch(() => null) : null
    if (!found?.isFile() || found.size === 0) continue
    const answer = found.size > LARGEST_ANSWER ? Buffer.alloc(0) : await readFile(path).catch(() => null)
    // The name is shown on the screen.
    if (answer !== null) answers.set(file.slice(0, -'.sig'.length).replace(/[^\w .()-]/g, '?'), answer)
  }
  return answers
}

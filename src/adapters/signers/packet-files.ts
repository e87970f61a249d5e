import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { OperatorError, refusal, usageError } from '../../domain/errors.js'
import type { Packet } from '../../domain/signing/packet.js'
import { readRequest } from '../../domain/signing/packet-request.js'
import { endOf, whatToDo } from '../../domain/signing/what-to-do.js'
import { fileTrouble } from '../files/trouble.js'
import { writeAtomically } from '../files/write-atomically.js'
import * as cli from '../utilities/cloudhsm-cli/token-formats.js'
import * as cmu from '../utilities/cmu/token-formats.js'

/**
 * Reads a packet that is to be signed, and makes sure that people and programs are shown the same.
 * @throws {OperatorError} `PACKET_UNREADABLE` (exit 2); `PACKET_OVER`, `PACKET_CHANGED` (exit 3)
 */
export const readPacket = async (folder: string): Promise<Packet> => {
  const read = async (name: string) => {
    const path = join(folder, name)
    try {
      return await readFile(path)
    } catch (error) {
      const below = await packetsBelow(folder)
      throw usageError('PACKET_UNREADABLE', `${folder} is no packet: ${name} ${fileTrouble(error)}`, [
        ...below.map((one) => `lockstep approve ${one} --as NAME --key FILE`),
        ...(below.length > 0 ? [] : ['name the folder that holds WHAT.txt, request.json and token']),
      ])
    }
  }
  const what = (await read('WHAT.txt')).toString('utf8')
  const end = endOf(what)
  if (end !== null) {
    throw refusal('PACKET_OVER', `the packet ${folder} is ${end}`, [
      'where the operator still waits, a new packet lies beside it, with a higher number',
    ])
  }
  const token = await read('token')
  const packet = readRequest((await read('request.json')).toString('utf8'))
  const fault = typeof packet === 'string' ? packet : faultOf(packet, what, token)
  if (typeof packet !== 'string' && fault === null) return packet
  throw refusal('PACKET_CHANGED', `the packet ${folder} ${fault}`, [
    'do not sign it, and find out who could write there',
    'the operator gets a new one by Ctrl-C, and by the command that is named then',
  ])
}

const faultOf = (packet: Packet, what: string, token: Uint8Array): string | null => {
  if (what !== whatToDo(packet))
    return 'was changed since it was written: WHAT.txt and request.json do not say the same'
  return isOver(packet, token) ? null : 'asks for signatures over something else than its token'
}

/** What a utility would have to be handed back for this token, in each form that tokens have. */
const READERS = [cli.readQuorumToken, cli.readFactorToken, cmu.readFactorToken, cmu.readQuorumToken]

/** Whether signatures are asked for over what the token wants. */
const isOver = ({ digests }: Packet, token: Uint8Array): boolean => {
  const wanted = digests.map(({ sha256 }) => sha256).join()
  return READERS.some((read) => {
    try {
      return (
        read(token)
          .digests.map(({ digest }) => Buffer.from(digest).toString('hex'))
          .join() === wanted
      )
    } catch {
      return false
    }
  })
}

/**
 * Puts signatures where the operator's program takes them from.
 * @returns the path
 * @throws {OperatorError} `PACKET_UNWRITABLE` (exit 3)
 */
export const keepSignatures = async (
  folder: string,
  name: string,
  signatures: readonly Uint8Array[],
): Promise<string> => {
  const path = join(folder, `${name}.sig`)
  const lines = signatures.map((one) => `${Buffer.from(one).toString('base64')}\n`)
  try {
    await writeAtomically(path, lines.join(''), { mode: 0o644 })
    return path
  } catch (error) {
    throw new OperatorError('PACKET_UNWRITABLE', `the signature cannot be put to ${path}: it ${fileTrouble(error)}`)
  }
}

/** How many packets are named at most. */
const SHOWN = 5

/** Packets below a folder that are still to be signed, the newest first. */
const packetsBelow = async (folder: string): Promise<readonly string[]> => {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true }).catch(() => [])
  const places = entries.flatMap(({ name, parentPath }) => (name === 'WHAT.txt' ? [parentPath] : []))
  const open: string[] = []
  for (const place of places.sort().reverse()) {
    const what = await readFile(join(place, 'WHAT.txt'), 'utf8').catch(() => '')
    if (what !== '' && endOf(what) === null) open.push(place)
  }
  return open.slice(0, SHOWN)
}

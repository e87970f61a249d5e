import type { ClusterId, RegionName } from '../ids.js'

/** The kinds of files that lockstep recognizes by their content. A `secret` has any other. */
export type FileContentKind =
  | 'bundle'
  | 'store'
  | 'key'
  | 'plan'
  | 'runbook'
  | 'transcript'
  | 'configuration'
  | 'report'
  | 'check'
  | 'secret'

/** What is wrong with a file or a folder. `faultOf` makes it from what was thrown. */
export type FileFault = Readonly<
  /** The system's error. During a write, `system` is about the folder, and `inaccessible` isn't. */
  | { kind: 'system' | 'inaccessible'; errno: string; syscall: string }
  /** The file has its new content, but a power failure could still undo that. */
  | { kind: 'not-flushed'; errno: string }
  | { kind: 'link' | 'folder' | 'pipe' | 'socket' | 'device' }
  | { kind: 'broken-link' | 'link-loop' | 'behind-link-loop' | 'changing' }
  | { kind: 'foreign-link' | 'folder-is-link'; link: string }
  | { kind: 'not-for-root'; owner: string }
  | { kind: 'too-large'; maxBytes: number }
  | { kind: 'other-content'; found: FileContentKind; wanted: FileContentKind }
  | { kind: 'not-text' | 'long-line' | 'encrypted' | 'empty' | 'empty-line' }
>

/** The problems of this host's files and folders. */
export type HostProblem =
  | { code: 'WORKING_FOLDER_MISSING' }
  | { code: 'STATE_UNWRITABLE'; reason: 'no-home' }
  /** `path` is the part of the state folder that exists, and `owner` the name of its account. */
  | { code: 'STATE_UNWRITABLE'; reason: 'root'; folder: string; path: string; owner: string }
  | { code: 'STATE_UNWRITABLE'; reason: 'folder' | 'failed-logins'; path: string; fault: FileFault }
  | { code: 'STATE_NOT_PREPARED'; folder: string }
  | { code: 'TEMP_UNWRITABLE'; folder: string; fault: FileFault }
  | {
      code: 'OUT_UNWRITABLE'
      reason: 'file' | 'families' | 'completion'
      path: string
      fault: FileFault
    }
  /** The path ends with the extension `asked`, and the content is that of `extension`. */
  | { code: 'OUT_UNWRITABLE'; reason: 'extension'; path: string; asked: string; extension: string }
  | { code: 'FAMILIES_UNTRUSTED'; reason: 'owner' | 'writable'; path: string; keeper: ModeKeeper }

/** Who can change a file's mode: this account, only another one, or only what mounts the file. */
export type ModeKeeper = 'operator' | 'owner' | 'mount'

/** Why a TCP connection wasn't made. */
export type ConnectionFault = 'refused' | 'timed-out' | 'no-route' | 'failed'

/** An address that this host couldn't connect to. */
export interface FailedConnection {
  readonly address: string
  readonly fault: ConnectionFault
}

/** What is known about the way to a cluster. The `failures` are those of one HSM. */
export interface NetworkFacts {
  readonly port: number
  readonly securityGroup: string | undefined
  readonly failures: readonly FailedConnection[]
  /** If this is set, a cluster did answer, but it may be the wrong one. */
  readonly shared?: SharedAddress
}

/** Another cluster has an HSM at this address too. */
export interface SharedAddress {
  readonly address: string
  /** It's null if only an earlier run has seen that cluster. */
  readonly other: { readonly clusterId: ClusterId; readonly region: RegionName } | null
}

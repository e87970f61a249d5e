import type { UserKey } from '../hsm-user.js'
import type { ClusterId, RegionName, RotationId } from '../ids.js'
import type { Owner } from '../owner.js'
import type { FileFault } from './host.js'

/** Something wrong in `lockstep.yaml`. It never has a value, which may be a password. */
export type FileMistake<Nested> = { line: number } & (
  | { kind: 'overlap'; family: string; other: string; clusterId: ClusterId }
  /** `detail` is the YAML parser's. It's null for a value that starts with `*`. */
  | { kind: 'syntax'; detail: string | null }
  /** `key` is null if it may contain a password. */
  | { kind: 'unknown-key'; key: string | null; similar: string | null }
  /** `key` is a setting outside a family, a family's name, or a key without a value. */
  | { kind: 'misplaced' | 'bad-name' | 'missing' | 'empty' | 'list'; key: string }
  | { kind: 'wrong-type'; key: string; expected: 'text' | 'number' | 'boolean' | 'keys' }
  | { kind: 'wrong-choice'; key: string; choices: readonly string[] }
  | { kind: 'too-small' | 'too-big'; key: string; limit: number }
  | ({ kind: 'wrong-value' } & Nested)
)

/** The problems of `lockstep.yaml` and of a family's actions. `Nested` holds another `problem`. */
export type FamilyProblem<Nested> =
  | { code: 'FAMILIES_MISSING'; path: string; fault: FileFault }
  | { code: 'FAMILIES_UNREADABLE'; path: string; fault: FileFault }
  | { code: 'BAD_FAMILIES'; path: string; mistakes: readonly FileMistake<Nested>[] }
  | { code: 'UNKNOWN_FAMILY'; path: string; name: string; known: readonly string[] }
  | { code: 'BAD_FAMILY_NAME' }
  | { code: 'PROMPT_IN_JOB'; setting: string }
  | { code: 'FAMILIES_EXIST'; path: string }
  | { code: 'NO_CLUSTERS'; searched: string }
  | {
      code: 'SEVERAL_ROTATIONS'
      rotations: readonly {
        rotationId: RotationId
        family: string | null
        users: readonly UserKey[]
      }[]
    }
  /** Several profiles or roles could be the one for `resource`. */
  | { code: 'IDENTITY_UNKNOWN'; reason: 'no-source'; resource: string }
  | ({ code: 'IDENTITY_UNKNOWN'; reason: 'not-found'; resource: string } & Nested)
  /** What keeps `rotateIfDue` from starting. `at` is UTC, ISO 8601. */
  | { code: 'LAST_ROLLED_BACK'; at: string }
  | { code: 'SECRET_CHANGED'; user: UserKey }
  | { code: 'SECRET_KEYS_DISAGREE'; user: UserKey; keys: readonly string[] }
  | { code: 'REPLICA_NOT_IN_SYNC'; regions: readonly RegionName[] }
  | { code: 'PLAN_UNREADABLE'; path: string; fault: FileFault }
  | { code: 'PLAN_MALFORMED'; path: string; fault: string }
  | {
      code: 'PLAN_OUTDATED'
      cold: readonly string[]
      added: readonly string[]
      removed: readonly string[]
      /** What a new plan needs. The source comes first. */
      clusters: readonly string[]
      users: readonly UserKey[]
      alternate: boolean
      skip: readonly string[]
    }

/** The notices of a family's actions. Times are UTC, ISO 8601. */
export type FamilyNotice<Inner> =
  | { code: 'NEW_STORE'; path: string; key: 'passphrase' | 'identity' }
  /** The key is asked for again. */
  | { code: 'WRONG_STORE_KEY'; problem: Inner }
  | { code: 'STORE_NOT_READ'; problem: Inner }
  | { code: 'JOURNAL_NOT_USED'; problem: Inner }
  | { code: 'ONLY_IN_JOURNAL' | 'NO_CHECKPOINT' }
  | { code: 'CLONE_NOT_INCLUDED'; clusterId: ClusterId; region: RegionName }
  | { code: 'LEAVES_BEHIND'; clusterId: ClusterId }
  | { code: 'PLAN_ONLY' | 'DISCARDS_PENDING' | 'AWAITING_START' }
  | { code: 'MORE_STORE_WARNINGS'; count: number }
  | { code: 'TAKING_OVER'; owner: Owner }
  /** A command of the last rotation may arrive `until` then, so the next one waits. */
  | { code: 'AWAITS_LAST_ROTATION'; until: string }
  /** A rotation has ended, and this `problem` has kept its record from being removed. */
  | { code: 'RECORD_LEFT'; problem: Inner }
  /** `until` is null if the rotation waits for a person. */
  | { code: 'LEFT_PAUSED'; until: string | null }
  /** The last rotation was rolled back `at` that time, and the next one isn't due yet. */
  | { code: 'SCHEDULE_ON_HOLD'; at: string }
  | { code: 'HOOK_DROPPED'; hook: string }
  | { code: 'WOULD_SWITCH_BACK'; user: UserKey | null }
  | { code: 'WATCHING'; rotationId: RotationId }

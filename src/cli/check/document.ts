import type { Severity } from '../../check/findings.js'
import type {
  AdminAge,
  OpenRotation,
  PasswordAge,
  Readiness,
  RegionCheck,
} from '../../check/result.js'
import type { RegionName } from '../../common/ids.js'
import { counted } from '../../common/text.js'
import type { ErrorReport } from '../error-report.js'

/** The JSON of `lockstep check`. Every other format is made from it. */
export interface CheckDocument {
  readonly schemaVersion: 1
  /** When the check began: UTC, ISO 8601. */
  readonly checkedAt: string
  readonly families: readonly CheckedFamily[]
}

/** One family. If its settings can't be read, it's `unknown`, with a finding and no Regions. */
export interface CheckedFamily {
  /** It's null if flags name the clusters. */
  readonly family: string | null
  readonly state: Readiness
  /** The worst finding in a few words, also if that is a warning. It's null without findings. */
  readonly why: string | null
  /** Whose logins the check is about, such as `CU:app_crypto`, and `the admin` if that was asked. */
  readonly users: readonly string[]
  /** The source's comes first. */
  readonly regions: readonly RegionCheck[]
  /** It's null without a store, or if that can't be read. Then `rotation` isn't known either. */
  readonly password: PasswordAge | null
  /** It's there if the admin's login was asked for, and lockstep has rotated that password. */
  readonly adminPassword?: AdminAge
  readonly rotation: OpenRotation | null
  /** The most severe come first. */
  readonly findings: readonly WordedFinding[]
  /** What wasn't asked for, such as `keys (--keys)`, and what a check couldn't see. */
  readonly notChecked: readonly string[]
}

/** A finding with its sentences and next commands. */
export interface WordedFinding extends ErrorReport {
  readonly severity: Severity
  /** It's null if it concerns the whole family. */
  readonly region: RegionName | null
}

/** A family can be ready without a login, and then a reader must not assume one. */
export const isReadyWithoutLogin = ({ state, regions }: CheckedFamily): boolean =>
  state === 'ready' &&
  regions.some((region) => region.state === 'ready' && region.login !== 'accepted')

/** What follows "ready" in a verdict, which may be all that is read. Such findings are warnings. */
export const withWarnings = ({ findings }: CheckedFamily): string =>
  findings.length === 0 ? '' : `, with ${counted(findings.length, 'warning')}`

import type { RotationId } from '../ids.js'
/** The problems of reports. */
export type ReportProblem =
  | { code: 'FORMAT_MISSING'; reason: 'report' | 'plan'; path: string }
  | { code: 'NO_JOURNAL'; rotationId: RotationId }

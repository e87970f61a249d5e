import { randomInt } from 'node:crypto'
import type { RotationId } from '../../src/common/ids.js'

export const uniqueRotationId = (): RotationId =>
  `r-20260301-031500-${randomInt(36 ** 4)
    .toString(36)
    .padStart(4, '0')}` as RotationId

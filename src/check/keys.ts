// The findings of `check --keys`.

import { Message } from '../common/errors.js'
import type { OpenFamily } from '../family/family.js'
import { compareKeys, keysByCluster } from '../regions/compare-keys.js'
import { keysDetail, reportGaps } from '../regions/key-findings.js'
import type { RegionHealth } from './region-health.js'

/** Adds each Region's gaps to its findings. `checkRegion` has already reported a user without any key. */
export function checkKeys({ settings }: OpenFamily, checked: readonly RegionHealth[]): void {
  const listings = checked.flatMap(({ keys }) => keys)
  const gaps = compareKeys(settings, listings).filter(({ kind }) => kind !== 'keyless')
  for (const { name, findings, keys } of checked) {
    reportGaps(
      findings,
      gaps.filter(({ to }) => to.region === name),
    )
    for (const { own } of keysByCluster(settings, keys)) {
      const unproved = own.filter(({ hasCheckValue }) => !hasCheckValue)
      const headline = 'keys without a check value were compared only by name'
      if (unproved.length > 0)
        findings.note('NOT_CHECKED', new Message(headline, keysDetail(unproved)))
    }
  }
}

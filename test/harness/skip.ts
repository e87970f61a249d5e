import { Skip } from '../../src/core/model/skip.js'

/** Returns what `--skip` with these Regions and HSMs means. */
export function skipping(...names: readonly string[]): Skip {
  return Skip.combine(names.map(Skip.parse))
}

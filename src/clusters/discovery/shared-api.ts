import type { AskOnce } from '../../common/shared-answers.js'
import type { CloudHsmApi, PlaceApi } from './ports.js'
import { identityKey } from './scope.js'

/**
 * Asks each place only once for all searches that have the same `askOnce`. Families with other
 * Regions or identities share the places that they have in common.
 */
export const sharedApi = (api: CloudHsmApi, askOnce: AskOnce): CloudHsmApi => ({
  regions: api.regions,

  async open(place, endpointUrl) {
    const where = [identityKey(place), endpointUrl, place.region, place.named]
    // Each call has its own client, because another search may still wait for it after `close`.
    const ask = <Answer>(call: readonly string[], send: (region: PlaceApi) => Promise<Answer>) =>
      askOnce([...where, ...call], async () => {
        const region = await api.open(place, endpointUrl)
        return send(region).finally(() => region.close())
      })
    return {
      describeClusters: () => ask(['clusters'], (region) => region.describeClusters()),
      describeBackups: (ids) => ask(['backups', ...ids], (region) => region.describeBackups(ids)),
      everyBackup: () => ask(['every backup'], (region) => region.everyBackup()),
      close: () => undefined,
    }
  },

  accountAt: (place, endpointUrl) =>
    askOnce([identityKey(place), endpointUrl, 'account'], () => api.accountAt(place, endpointUrl)),
  enabledRegions: (place, endpointUrl) =>
    askOnce([identityKey(place), endpointUrl, place.region, 'Regions'], () =>
      api.enabledRegions(place, endpointUrl),
    ),
})

import type { ClientConfig } from '../../client-config/config-file.js'
import {
  type GeneratedConfig,
  generateConfig as mergeConfig,
} from '../../client-config/merged-config.js'
import type { Discovery } from '../../clusters/discovery/discovery.js'
import { clustersOf, coldIdsIn, requireClusters } from '../members.js'
import type { Context, Services } from '../services/services.js'
import { DEFAULTS } from '../settings.js'
import { learnLostIfStored, withoutLost } from './lost.js'

/** Lists the clusters of every Region that the settings search, and groups the clones. */
export const discover = ({ settings, services }: Context<Services>): Promise<Discovery> =>
  services.discover(clustersOf(settings))

/** What a merged client config starts from. */
export interface ConfigOptions {
  /** Its settings are kept, and its HSMs are updated. */
  readonly existing?: ClientConfig | null | undefined
  /** Leaves out HSMs that aren't ACTIVE, instead of refusing. */
  readonly skipInactive?: boolean | undefined
  /** Lets CloudHSM CLI use the keys of a cluster that has only one HSM. */
  readonly allowOneHsm?: boolean | undefined
}

/** The client config of all clones, and the search that it's made from. */
export interface MergedConfig extends GeneratedConfig {
  readonly discovery: Discovery
}

/** Builds the client config that lists the HSMs of all clones. It writes nothing. */
export const generateConfig = async (
  context: Context<Services>,
  { existing = null, skipInactive = false, allowOneHsm }: ConfigOptions,
): Promise<MergedConfig> => {
  const { settings, services } = context
  const all = requireClusters(settings)
  await learnLostIfStored(context)
  const named = withoutLost(context, all)
  const lost = all.filter((cluster) => !named.includes(cluster))
  const discovery = await services.discover(named)
  const utility = settings.utility ?? DEFAULTS.utility
  const request = {
    named,
    lost,
    cold: coldIdsIn(settings),
    existing,
    utility,
    skipInactive,
    allowOneHsm,
  }
  return { ...(await mergeConfig(discovery, request)), discovery }
}

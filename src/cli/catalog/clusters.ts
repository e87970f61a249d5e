import type { ClustersNotice, ClustersProblem } from '../../common/problems/clusters.js'
import type { Notices, Rows } from './row.js'

export const CLUSTERS_ROWS: Rows<ClustersProblem> = {}

export const CLUSTERS_NOTICES: Notices<ClustersNotice> = {}

// AWS publishes no schema of its client configs. These check what lockstep relies on, and let
// unknown keys pass.
import * as z from 'zod'
import { isClusterId } from '../common/ids.js'

const text = z.string()
const filledText = text.min(1)
const port = z.int().min(1).max(65_535)
const yesOrNo = z.enum(['yes', 'no'])

const cmuServer = z.looseObject({
  hostname: text,
  name: filledText,
  port,
  certificate: text.optional(),
  pkey: text.optional(),
  CAfile: text.optional(),
  CApath: text.optional(),
  server_ssl: yesOrNo.optional(),
  ssl_ciphers: text.optional(),
  enable: yesOrNo.optional(),
  e2e_encryption: z
    .looseObject({
      enable: yesOrNo.optional(),
      owner_cert_path: text.optional(),
    })
    .optional(),
})

/** This checks a client config of CMU. */
export const cmuSchema = z.looseObject({ servers: z.array(cmuServer).min(1) })

/** This is the content of `cloudhsm_mgmt_util.cfg`. A server's position is its server ID. */
export type CmuConfigDocument = z.infer<typeof cmuSchema>

/** A server without `enable` is enabled. */
const cliServer = z.looseObject({
  hostname: text,
  port,
  enable: z.boolean().optional(),
})

const cliCluster = z.looseObject({
  // Missing if AWS's configure tool was given only addresses.
  cluster_id: text.refine(isClusterId, { error: 'expected a cluster ID' }).optional(),
  hsm_ca_file: filledText.optional(),
  // CloudHSM CLI rejects an empty path. Without mutual TLS, these keys are omitted.
  client_cert_hsm_tls_path: filledText.optional(),
  client_key_hsm_tls_path: filledText.optional(),
  options: z.looseObject({}).optional(),
  servers: z.array(cliServer).min(1),
})

/** This checks a client config of CloudHSM CLI, which has each cluster and address once. */
export const cliSchema = z
  .looseObject({
    clusters: z.array(z.looseObject({ type: filledText, cluster: cliCluster })).min(1),
  })
  .check(({ value: { clusters }, issues }) => {
    const seen = new Set<string>()
    const requireUnique = (input: string, name: string, path: PropertyKey[]) => {
      if (seen.has(input))
        issues.push({ code: 'custom', message: `expected each ${name} once`, path, input })
      seen.add(input)
    }
    for (const [index, { cluster }] of clusters.entries()) {
      const path = ['clusters', index, 'cluster']
      if (cluster.cluster_id !== undefined)
        requireUnique(cluster.cluster_id, 'cluster', [...path, 'cluster_id'])
      for (const [position, { hostname }] of cluster.servers.entries()) {
        requireUnique(hostname, 'address', [...path, 'servers', position, 'hostname'])
      }
    }
  })

/** This is the content of `cloudhsm-cli.cfg`. */
export type CliConfigDocument = z.infer<typeof cliSchema>

// AWS publishes no schema of its client configs. These check what lockstep relies on, and let
// unknown keys pass.
import * as z from 'zod'
import { isClusterId } from '../common/ids.js'

const text = z.string({ error: 'expected text' })
const filledText = text.min(1, { error: "expected text that isn't empty" })
const port = z.int({ error: 'expected a port number' }).min(1).max(65_535)

const oneOf = (...words: [string, ...string[]]) =>
  z.enum(words, { error: `expected ${words.map((word) => `"${word}"`).join(' or ')}` })
const object = <Shape extends z.ZodRawShape>(shape: Shape) =>
  z.looseObject(shape, { error: 'expected an object' })
const listOf = <Item extends z.ZodType>(item: Item, name: string) =>
  z.array(item, { error: 'expected a list' }).min(1, { error: `expected at least one ${name}` })

const cmuServer = object({
  hostname: text,
  name: filledText,
  port,
  certificate: text.optional(),
  pkey: text.optional(),
  CAfile: text.optional(),
  CApath: text.optional(),
  server_ssl: oneOf('yes', 'no').optional(),
  ssl_ciphers: text.optional(),
  enable: oneOf('yes', 'no').optional(),
  e2e_encryption: object({
    enable: oneOf('yes', 'no').optional(),
    owner_cert_path: text.optional(),
  }).optional(),
})

export const cmuSchema = object({ servers: listOf(cmuServer, 'server') })

/** The content of `cloudhsm_mgmt_util.cfg`. A server's position is its server ID. */
export type CmuConfigDocument = z.infer<typeof cmuSchema>

/** A server without `enable` is enabled. */
const cliServer = object({
  hostname: text,
  port,
  enable: z.boolean({ error: 'expected true or false' }).optional(),
})

const cliCluster = object({
  // Missing if AWS's configure tool was given only addresses.
  cluster_id: text.refine(isClusterId, { error: 'expected a cluster ID' }).optional(),
  hsm_ca_file: filledText.optional(),
  // CloudHSM CLI rejects an empty path. Without mutual TLS, these keys are omitted.
  client_cert_hsm_tls_path: filledText.optional(),
  client_key_hsm_tls_path: filledText.optional(),
  options: object({}).optional(),
  servers: listOf(cliServer, 'server'),
})

export const cliSchema = object({
  clusters: listOf(object({ type: filledText, cluster: cliCluster }), 'cluster'),
}).check(({ value: { clusters }, issues }) => {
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

/** The content of `cloudhsm-cli.cfg`. */
export type CliConfigDocument = z.infer<typeof cliSchema>

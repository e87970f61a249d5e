import * as z from 'zod'

/** The file `result.json`. It has no name, address or ID. */
export const RESULT = z.strictObject({
  /** Whatever isn't certainly AWS is a rehearsal. */
  against: z.enum(['aws', 'rehearsal']),
  date: z.iso.date(),
  lockstep: z.string(),
  /** Null for secrets alone. */
  cluster: z.strictObject({ cliVersion: z.string(), hsmType: z.string() }).nullable(),
  beliefs: z.array(
    z.strictObject({
      belief: z.string(),
      about: z.enum(['cloudhsm-cli', 'replicas']),
      outcome: z.enum(['held', 'not held', 'skipped', 'unsettled']),
      reason: z.string().optional(),
    }),
  ),
})

/** What one run has seen. */
export type Result = z.infer<typeof RESULT>

/** The simulator can pose as AWS, but it can't have one of AWS's names. */
export const isAwsEndpoint = (endpoint: string | undefined): boolean =>
  endpoint === undefined ||
  /^https:\/\/[\w.-]+\.(amazonaws\.com(\.cn)?|api\.aws)\/?$/.test(endpoint)

/** Returns a belief's cell in the column "Seen on" of `docs/utilities.md`. */
export const seenOn = (name: string, results: readonly Result[]): string => {
  const sightings = results.flatMap(({ against, date, cluster, beliefs }) => {
    const tried = beliefs.find(({ belief }) => belief === name)
    if (against !== 'aws' || tried === undefined) return []
    const where = tried.about === 'replicas' ? 'AWS' : `${cluster?.cliVersion}, ${cluster?.hsmType}`
    if (tried.outcome === 'held') return [`${where}, ${date}`]
    return tried.outcome === 'not held' ? [`**didn't hold** on ${where}, ${date}`] : []
  })
  return sightings.join('; ') || 'never'
}

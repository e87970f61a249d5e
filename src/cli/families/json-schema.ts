import type { Command } from '@oclif/core'
import * as z from 'zod'
import { familiesSchema } from '../../family/file/schema.js'

/** The keys of `lockstep.yaml` that aren't flags of `rotate start`. */
const OTHER_KEYS: Readonly<Record<string, string>> = {
  every: 'How old the passwords may get, e.g. 90d',
  defaults: "Settings of every family that doesn't have its own",
  families: 'Families of cloned clusters by name',
}

/**
 * Returns the text of `lockstep.schema.json`, for editors.
 * @param flags those of `rotate start`, whose summaries describe the keys
 */
export const formatJsonSchema = (flags: Command.Cached['flags'] = {}): string => {
  const schema = familiesSchema((key) => OTHER_KEYS[key] ?? flags[key]?.summary ?? key)
  const document = { title: 'lockstep.yaml', ...z.toJSONSchema(schema, { io: 'input' }) }
  return `${JSON.stringify(document, null, 2)}\n`
}

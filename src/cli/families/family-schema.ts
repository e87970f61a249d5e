import * as z from 'zod'
import { OperatorError } from '../../common/errors.js'
import { ALL_OPTIONS, type Option } from '../options/table.js'
import { parseClusterRef, parseTime } from '../options/values.js'

const complain = (check: (text: string) => unknown) => (text: string, context: z.RefinementCtx<string>) => {
  try {
    check(text)
  } catch (error) {
    if (!(error instanceof OperatorError)) throw error
    context.addIssue({ code: 'custom', message: error.message, params: { next: error.next } })
  }
}

const checked = (check: (text: string) => unknown) =>
  z.string({ error: 'expected text; a time has its unit, e.g. 10m or 90d' }).min(1).superRefine(complain(check))

const itemSchema = (name: string, { value, choices, range, key }: Option): z.ZodType => {
  if (choices !== undefined) return z.enum(choices)
  if (range !== undefined) return z.int().min(range[0]).max(range[1])
  if (value === undefined) return z.boolean()
  return checked((text) => typeof key === 'function' && key(text, `--${name}`))
}

const keys = ALL_OPTIONS.filter(({ key }) => key).map((option) => {
  const item = itemSchema(option.name, option)
  const schema = option.multiple ? z.union([item, z.array(item).min(1)]) : item
  return [option.name, schema.describe(option.help).optional()] as const
})

const settings = {
  ...Object.fromEntries(keys),
  every: checked((text) => parseTime(text, 'every'))
    .optional()
    .describe('How old the passwords may become, e.g. 90d: lockstep families list --due shows what is older.'),
}

/** A family: flags by their names, and how old its passwords may become. */
const Family = z.strictObject({
  ...settings,
  source: z
    .string({ error: 'it has no source cluster, e.g. source: us-east-1/cluster-aaaaaaaaaaa' })
    .superRefine(complain(parseClusterRef))
    .describe('Cluster that is changed first.'),
})

export const FamiliesFile = z.strictObject({
  version: z.literal(1),
  defaults: z.strictObject(settings).optional().describe('What holds for every family that does not say it itself.'),
  families: z.record(z.string().regex(/^[\w-]+$/), Family).describe('Families of cloned clusters by name.'),
})

/** The schema as editors read it. */
export const jsonSchema = (): object => ({
  title: 'lockstep.yaml',
  ...z.toJSONSchema(FamiliesFile),
})

import * as z from 'zod'
import { OperatorError } from '../../common/errors.js'
import type { NamedOption, Parser } from '../options/option.js'
import { ALL_OPTIONS, optionsOf } from '../options/table.js'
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

const itemSchema = ({ name, value, choices, range }: NamedOption, parse: Parser | undefined): z.ZodType => {
  if (choices !== undefined) return z.enum(choices)
  if (range !== undefined) return z.int().min(range[0]).max(range[1])
  if (value === undefined) return z.boolean()
  const check = (text: string) => parse?.(text, `--${name}`)
  if (value !== 'TIME') return checked(check)
  return z.union([z.string(), z.int()]).transform(String).superRefine(complain(check))
}

const schemaWith = (parsers: ReadonlyMap<string, Parser | undefined>) => {
  const keys = ALL_OPTIONS.filter(({ key }) => key).map((option) => {
    const item = itemSchema(option, parsers.get(option.name))
    const schema = option.multiple ? z.union([item, z.array(item).min(1)]) : item
    return [option.name, schema.describe(option.help).optional()] as const
  })
  const settings = {
    ...Object.fromEntries(keys),
    every: checked((text) => parseTime(text, 'every'))
      .optional()
      .describe('How old the passwords may become, e.g. 90d: lockstep families list --due shows what is older.'),
  }
  const family = z.strictObject({
    ...settings,
    source: z
      .string({ error: 'it has no source cluster, e.g. source: us-east-1/cluster-aaaaaaaaaaa' })
      .superRefine(complain(parseClusterRef))
      .describe('Cluster that is changed first.'),
  })
  return z.strictObject({
    version: z.literal(1),
    defaults: z.strictObject(settings).optional().describe("Settings of every family that doesn't have its own."),
    families: z.record(z.string().regex(/^[\w-]+$/), family).describe('Families of cloned clusters by name.'),
  })
}

/** @param command limits the check of values to the flags of this command, so that it loads no other parser */
export const familiesSchema = async (command?: string) => {
  const options = command === undefined ? ALL_OPTIONS : optionsOf(command)
  const parsers = new Map<string, Parser | undefined>()
  for (const { name, parser } of options) parsers.set(name, await parser?.())
  return schemaWith(parsers)
}

/** The schema as editors read it. */
export const jsonSchema = (): object => ({
  title: 'lockstep.yaml',
  ...z.toJSONSchema(schemaWith(new Map()), { io: 'input' }),
})

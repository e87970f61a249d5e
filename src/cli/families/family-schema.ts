import * as z from 'zod'
import { LockstepError } from '../../common/errors.js'
import { wordsFor } from '../catalog/catalog.js'
import type { NamedOption, Parser } from '../options/option.js'
import { ALL_OPTIONS, optionsOf } from '../options/table.js'
import { parseClusterRef, parseTime } from '../options/values.js'
import { FAMILY_NAME } from './family-arg.js'

/** Turns the error of a flag's parser into an issue that names the key instead of the flag. */
const refinement =
  (name: string, parse?: Parser) => (text: string, context: z.RefinementCtx<string>) => {
    try {
      if (text !== '') parse?.(text, `--${name}`)
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error
      const asKey = (sentence: string) => sentence.replaceAll(`--${name}`, name)
      const [message, ...advice] = wordsFor(error.problem)
      const next = advice.map((step) => {
        if (typeof step === 'string') return asKey(step)
        return 'flags' in step ? `${step.text} with "${name}: ${step.flags[name]}".` : step
      })
      context.addIssue({ code: 'custom', message: asKey(message), params: { next } })
    }
  }

const textSchema = (name: string, parse?: Parser) =>
  z.string().min(1).superRefine(refinement(name, parse))

/** YAML reads a time without a unit as a number. */
const timeSchema = (name: string, parse?: Parser) =>
  z.union([z.string(), z.int()]).transform(String).superRefine(refinement(name, parse))

const itemSchema = (
  { name, value, choices, range }: NamedOption,
  parse: Parser | undefined,
): z.ZodType => {
  if (choices !== undefined) return z.enum(choices)
  if (range !== undefined) return z.int().min(range[0]).max(range[1])
  if (value === undefined) return z.boolean()
  return value === 'TIME' ? timeSchema(name, parse) : textSchema(name, parse)
}

const schemaWith = (parsers: ReadonlyMap<string, Parser | undefined>) => {
  const keys = ALL_OPTIONS.filter(({ key }) => key).map((option) => {
    const item = itemSchema(option, parsers.get(option.name))
    const schema = option.multiple ? z.union([item, z.array(item).min(1)]) : item
    return [option.name, schema.describe(option.help).optional()] as const
  })
  const settings = {
    ...Object.fromEntries(keys),
    every: textSchema('every', parseTime)
      .optional()
      .describe('How old the passwords may get, e.g. 90d'),
  }
  const source = textSchema('source', parseClusterRef).describe('Cluster to change first')
  const family = z.strictObject({ ...settings, source })
  return z.strictObject({
    version: z.literal(1),
    defaults: z
      .strictObject(settings)
      .optional()
      .describe("Settings of every family that doesn't have its own."),
    families: z
      .record(z.string().regex(FAMILY_NAME), family)
      .describe('Families of cloned clusters by name.'),
  })
}

/**
 * @param command limits the check of values to the flags of this command, so that it loads no other
 *   parser
 */
export const familiesSchema = async (command?: string) => {
  const options = command === undefined ? ALL_OPTIONS : optionsOf(command)
  const parsers = new Map<string, Parser | undefined>()
  for (const { name, parser } of options) parsers.set(name, await parser?.())
  return schemaWith(parsers)
}

/** For editors. */
export const jsonSchema = (): object => ({
  title: 'lockstep.yaml',
  ...z.toJSONSchema(schemaWith(new Map()), { io: 'input' }),
})

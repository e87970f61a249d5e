import type { Command } from '@oclif/core'
import { groupBy } from '../../common/group-by.js'

/** Something that is explained: a flag, an argument, an exit code. */
export type Explained = readonly [term: string, meaning: string]

/** What `--help` says about a command. */
export interface CommandPage {
  /** E.g. `lockstep rotate start`. */
  readonly name: string
  readonly summary: string
  /** What has to follow the name, in each way to call it. */
  readonly usage: readonly string[]
  /** Paragraph by paragraph. */
  readonly about: readonly string[]
  /** Arguments, then flags by group. */
  readonly sections: readonly (readonly [title: string, rows: readonly Explained[]])[]
  readonly exitCodes: readonly Explained[]
  readonly examples: readonly string[]
}

/** A command as `oclif.manifest.json` has it, or as it was loaded. */
export type Described = Pick<
  Command.Loadable,
  'id' | 'summary' | 'description' | 'usage' | 'args' | 'flags' | 'examples'
> & { readonly strict?: boolean | undefined }

export const commandPage = (command: Described): CommandPage => {
  const name = `lockstep ${command.id.replaceAll(':', ' ')}`
  const { summary = '', args, flags, examples = [] } = command
  const [about = '', codes = ''] = (command.description ?? '').split('Exit codes:\n')
  const inPlace = (text: string) =>
    text.replaceAll('<%= config.bin %> <%= command.id %>', name).replaceAll('<%= config.bin %>', 'lockstep')
  const byFlags = command.usage === undefined ? [] : [command.usage].flat()
  // A family says the same in one word.
  const ways = 'family' in args ? ['FAMILY', ...byFlags] : byFlags
  // oclif adds --json itself, before all others.
  const shown = [...Object.keys(flags).filter((flag) => flag !== 'json'), 'json']
  const groups = groupBy(shown, (flag) => (flag === 'json' ? 'OUTPUT' : 'FLAGS'))
  const argumentRows = Object.entries(args).map(
    ([arg, { description = '' }]): Explained => [arg.toUpperCase(), description],
  )
  return {
    name,
    summary,
    usage: (byFlags.length === 0 ? [argumentsOf(command)] : ways).map((way) => `${way} [FLAGS]`.trim()),
    about: paragraphs(inPlace(about)),
    sections: [
      ...(argumentRows.length === 0 ? [] : [['ARGUMENTS', argumentRows] as const]),
      ...[...groups].map(([title, names]) => [title, names.flatMap((flag) => explained(flag, flags[flag]))] as const),
    ],
    exitCodes: [...codes.matchAll(/^ +(\d+) +(.*)$/gm)].map(([, code = '', meaning = '']) => [code, meaning]),
    examples: examples.map((example) => inPlace(typeof example === 'string' ? example : example.command)),
  }
}

/** Lines in the source end anywhere; those of the reader where the page ends. */
const paragraphs = (text: string): readonly string[] =>
  text
    .split(/\n{2,}/)
    .map((paragraph) => paragraph.trim().replaceAll('\n', ' '))
    .filter((paragraph) => paragraph !== '')

const argumentsOf = ({ args, strict }: Described): string =>
  Object.entries(args)
    .map(([arg, { required }]) => [`${arg.toUpperCase()}${strict === false ? '...' : ''}`, required] as const)
    .map(([arg, required]) => (required === true ? arg : `[${arg}]`))
    .join(' ')

const explained = (name: string, flag: Command.Flag.Cached | undefined): readonly Explained[] => {
  if (flag === undefined) return []
  const { description = '', char, env } = flag
  const short = char === undefined ? '' : `-${char}, `
  if (flag.type === 'boolean') return [[`${short}--${name}`, description]]
  const value = flag.helpValue ?? flag.options?.join('|') ?? 'VALUE'
  const label = `${short}--${name} ${value}${flag.multiple === true ? '...' : ''}`
  const facts = [
    ...(flag.default === undefined || flag.default === '' ? [] : [`default: ${flag.default}`]),
    ...(env === undefined ? [] : [`or ${env}`]),
  ]
  return [[label, facts.length === 0 ? description : `${description} [${facts.join('; ')}]`]]
}

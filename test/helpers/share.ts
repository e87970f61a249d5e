/** Every `of`-th item of a list, starting at `part`. For parallel processes or a quick run. */
export interface Share {
  readonly part: number
  readonly of: number
}

/** @param text for example `1/2` */
export const parseShare = (text: string): Share => {
  const [, part, of] = /^(\d+)\/(\d+)$/.exec(text) ?? []
  if (part === undefined || of === undefined || Number(of) === 0)
    throw new Error(`--share ${text} is not like 1/2`)
  return { part: Number(part), of: Number(of) }
}

export const shared = <T>(all: readonly T[], { part, of }: Share): readonly T[] =>
  all.filter((_, index) => index % of === part % of)

/** The suites that try every change of every field take this share. By default, it's all. */
export const MUTATION_SHARE = parseShare(process.env['MUTATION_SHARE'] ?? '1/1')

/**
 * Every known prompt. Each is a whole line, so an incomplete JSON answer never ends in one. With several clusters the
 * command prompt shows who is logged in.
 * Source: AWS CloudHSM User Guide, pages `cloudhsm_cli-*`. Their examples differ in the blank before `>`.
 */
const PROMPTS = {
  command: /^[\w.@-]+ ?> ?$/,
  password: /^Enter password: ?$/i,
  confirmation: /^Confirm password: ?$/i,
  tokenFile: /^Enter signed token file path[^\n]*: ?$/i,
  publicKey: /^Enter public key [^\n]*: ?$/i,
} as const

export type CliPrompt = keyof typeof PROMPTS

const NAMES = Object.keys(PROMPTS) as CliPrompt[]

/** A command prompt that isn't on its own line is the old one, which the line editor has drawn again. */
export const findPrompt = (line: string, isOwnLine: boolean): CliPrompt | null =>
  NAMES.find((name) => PROMPTS[name].test(line) && (name !== 'command' || isOwnLine)) ?? null

/**
 * Every known prompt. Each is a whole line, because its words may also be in an echo, a reply or a user's name.
 * Source: AWS CloudHSM User Guide (global and server prompts, caution block, menus) and public transcripts.
 */
const PROMPTS = {
  global: /^aws-cloudhsm ?> ?$/,
  server: /^server ?(\d{1,4}) ?> ?$/,
  password: /^Enter password: ?$/,
  newPassword: /^Enter new password: ?$/,
  repeatPassword: /^Re-enter (?:new )?password: ?$/,
  /** The guide shows it on its own line, and after a sentence. */
  filename: /^(?:.*\. ?)?Enter filename: ?$/,
  continue: /^\s*Do you want to continue ?\(y\/n\) ?\? ?$/,
  retryIgnoreAbort: /^\s*Retry\/Ignore\/Abort\?\(R\/I\/A\): ?$/,
} as const

export type CmuPrompt = keyof typeof PROMPTS

const NAMES = Object.keys(PROMPTS) as CmuPrompt[]

export const findPrompt = (line: string): CmuPrompt | null => NAMES.find((name) => PROMPTS[name].test(line)) ?? null

/** The server that a prompt is for. Null in global mode. */
export const serverOfPrompt = (line: string): number | null => {
  const serverId = PROMPTS.server.exec(line)?.[1]
  return serverId === undefined ? null : Number(serverId)
}

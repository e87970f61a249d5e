import { AsyncLocalStorage } from 'node:async_hooks'
import { AwsContext, type Source } from '../../aws/context.js'
import { SignIn } from '../../aws/sign-in/credentials.js'
import { askOnTerminal, fromPrompt } from '../../host/terminal/prompt.js'
import { hasTerminal } from '../../host/terminal/question.js'

const askMfaCode = (device: string) =>
  fromPrompt({ flag: 'mfa_serial', what: `MFA code of ${device}` }, askOnTerminal)

const NO_SOURCE: Source = { identity: async () => ({ profile: null }), region: async () => null }

let current = new AwsContext(new SignIn(askMfaCode), NO_SOURCE)
const own = new AsyncLocalStorage<AwsContext>()

/** AWS, as the flags of the running command describe it. */
export const currentAws = (): AwsContext => own.getStore() ?? current

/** Each command calls this when it has parsed its flags. */
export const setSource = (source: Source): void => {
  current = new AwsContext(new SignIn(hasTerminal() ? askMfaCode : undefined), source)
}

/** For a command that reads several families at once, each in its own account. */
export const withSource = <T>(source: Source, work: () => Promise<T>): Promise<T> =>
  own.run(new AwsContext(current.signIn, source), work)

import { setTimeout } from 'node:timers/promises'
import { Secret } from '../../src/common/secret.js'
import { type CliPrompt, findPrompt, isSuccess } from '../../src/hsm/cloudhsm-cli/commands.js'
import { type CliAnswer, failureText, parseAnswer } from '../../src/hsm/cloudhsm-cli/json-answer.js'
import { withoutLog } from '../../src/hsm/cloudhsm-cli/log.js'
import type { SessionFolder } from '../../src/hsm/process/session-folder.js'
import { type Program, startInTerminal } from '../../src/hsm/process/terminal.js'
import { TerminalDriver } from '../../src/hsm/process/terminal-driver.js'
import { type RecordedTurn, recording } from '../../src/hsm/transcript/recording.js'

/** A user of the HSMs, and a password to type for it. */
export interface User {
  readonly name: string
  readonly role: 'admin' | 'crypto-user'
  readonly password: Secret
}

/** A row of `user list`. */
export interface ListedUser {
  readonly username: string
  readonly locked: string
  readonly mfa: readonly unknown[]
  readonly 'cluster-coverage': string
}

type Answers = Partial<Record<CliPrompt, Secret | (() => string)>>

/** Longer than lockstep waits, so that a late answer is seen. */
const LIMITS = { silenceMs: 240_000, replyMs: 480_000 }

/** The options that name a user. */
export const flagsOf = ({ name, role }: Omit<User, 'password'>): string =>
  `--username ${name} --role ${role}`

/** Returns the data of an answer. It throws if that is a failure. */
export const dataOf = <Data>(answer: CliAnswer): Data => {
  if (isSuccess(answer)) return answer.data as Data
  throw new Error(`CloudHSM CLI answered: ${failureText(answer)}`)
}

/** One process of CloudHSM CLI, without the retries and checks of lockstep's sessions. */
export class Cli {
  readonly turns: RecordedTurn[] = []
  readonly driver: TerminalDriver<CliPrompt>

  constructor(
    program: Program,
    args: readonly string[],
    readonly folder: SessionFolder,
    private readonly clusterId: string,
  ) {
    const ignoredSignals = ['HUP', 'INT', 'TERM'] as const
    const terminal = startInTerminal(program, { args, cwd: folder.path, ignoredSignals })
    this.driver = new TerminalDriver(recording(terminal, this.turns), { findPrompt, withoutLog })
  }

  /** Returns true at one of these prompts, and false if the program ends instead. */
  async reaches(...prompts: CliPrompt[]): Promise<boolean> {
    try {
      await this.driver.expect(prompts, LIMITS)
      return true
    } catch (error) {
      if (this.driver.hasEnded) return false
      throw error
    }
  }

  /** Returns whether an HSM answers. The program may connect only at its first command. */
  async reachesHsm(): Promise<boolean> {
    if (!(await this.reaches('command'))) return false
    return (await this.serialNumbers().catch(() => [])).length > 0
  }

  /** Waits for the end of a single command. */
  async answer(): Promise<CliAnswer> {
    await this.reaches()
    return parseAnswer(this.driver.lastOutput())
  }

  /** Types a command, for the test cluster unless it names one. It answers each prompt only once. */
  async run(command: string, answers: Answers = {}): Promise<CliAnswer> {
    const cluster = command.includes('cluster-id') ? '' : ` --cluster-id ${this.clusterId}`
    this.driver.send({ line: `${command}${cluster}` })
    const open = new Set(Object.keys(answers) as CliPrompt[])
    for (;;) {
      const { prompt, text } = await this.driver.expect(['command', ...open], LIMITS)
      const answer = answers[prompt]
      if (answer === undefined) return parseAnswer(this.driver.redact(text))
      open.delete(prompt)
      // The program may discard what is typed before it has switched the echo off.
      await setTimeout(2)
      const hidden = answer instanceof Secret
      this.driver.send({ line: hidden ? answer.reveal() : answer(), hidden })
    }
  }

  /** Runs a command that names a user, and may ask for its password. */
  runFor(command: string, user: User, clusterId = this.clusterId): Promise<CliAnswer> {
    const answers = { password: user.password, confirmation: user.password }
    return this.run(`${command} ${flagsOf(user)} --cluster-id ${clusterId}`, answers)
  }

  /** Tries a login, and logs out again. */
  async accepts(user: User, clusterId = this.clusterId): Promise<boolean> {
    if (!isSuccess(await this.runFor('login', user, clusterId))) return false
    dataOf(await this.run(`logout --cluster-id ${clusterId}`))
    return true
  }

  /** Returns the rows of `user list` by name. */
  async listUsers(clusterId = this.clusterId): Promise<ReadonlyMap<string, ListedUser>> {
    const answer = await this.run(`user list --cluster-id ${clusterId}`)
    return new Map(dataOf<{ users: ListedUser[] }>(answer).users.map((row) => [row.username, row]))
  }

  async find(user: User, clusterId?: string): Promise<ListedUser | undefined> {
    return (await this.listUsers(clusterId)).get(user.name)
  }

  /** Returns `true`, `false` or `inconsistent`. Anything else would settle nothing, so it throws. */
  async readLocked(user: User, clusterId?: string): Promise<string> {
    const locked = String((await this.find(user, clusterId))?.locked)
    if (['true', 'false', 'inconsistent'].includes(locked)) return locked
    throw new Error("the list doesn't show whether the user is locked")
  }

  async serialNumbers(clusterId = this.clusterId): Promise<string[]> {
    const answer = await this.run(`cluster hsm-info --cluster-id ${clusterId}`)
    const { hsms } = dataOf<{ hsms: { 'serial-number': string }[] }>(answer)
    return hsms.map((hsm) => hsm['serial-number'])
  }

  async close(): Promise<void> {
    await this.driver.close(this.driver.prompt() === 'command' ? 'quit' : null, 5_000)
    this.folder.remove()
  }
}

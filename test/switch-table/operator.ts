import assert from 'node:assert/strict'
import { splitCommand } from '../e2e/advice/scene.js'
import type { ReadySite } from '../e2e/faults/ready-site.js'
import type { Ended } from '../helpers/lockstep.js'
import { falseClaims } from '../helpers/site.js'

/** More commands than this in a row are no way out. */
const MAX_ADVICE = 4

/** lockstep stops two failed logins short of the simulator's lockout. */
const MAX_FAILED_LOGINS = 3

interface Explained {
  readonly message: string
  readonly next: readonly { readonly command: string | null }[]
}

/** Returns a command's error, or a check's findings. */
const problemsOf = ({ json }: Ended): readonly Explained[] => {
  if (json.error) return [json.error]
  return json.families?.[0].findings ?? []
}

/** Returns the first command that is advised. */
const adviceOf = (ended: Ended): string | undefined =>
  problemsOf(ended)
    .flatMap(({ next }) => next)
    .map(({ command }) => command)
    .find((command) => command !== null)

/** The operator knows only what lockstep prints. Each result is held against the HSMs. */
export class Operator {
  /** This has each command and how it ended, for the report of a failure. */
  readonly trace: string[] = []

  constructor(readonly site: ReadySite) {}

  /** Runs one command, which may stop, but must say nothing false and bring no lockout near. */
  async run(command: string): Promise<Ended> {
    const args = new Set(['--json'])
    if (/^lockstep (rotate (start|resume|rollback)|repair|users sync)/.test(command))
      args.add('--yes')
    const words = splitCommand(command).filter((word) => !args.has(word))
    const ended = await this.site.run([...words, ...args], { hungAfterMs: 300_000 })
    const why = problemsOf(ended).map(({ message }) => message.split('\n', 2).join(' '))
    this.trace.push(
      `$ ${command}\n  exit ${ended.exitCode}, HSMs: ${await this.site.passwords()}, ${why.join('; ')}`,
    )

    assert.ok([0, 3, 4, 6].includes(ended.exitCode ?? -1), 'it neither ended nor stopped safely')
    if (words[0] === 'rotate') assert.deepEqual(await falseClaims(this.site, ended), [])
    assert.ok((await this.site.failedLogins()) <= MAX_FAILED_LOGINS, 'a lockout is near')
    return ended
  }

  /** Runs a command, and pastes the advice until its work is done. */
  async finish(command: string): Promise<void> {
    let ended = await this.run(command)
    for (let count = 0; ended.exitCode !== 0; count++) {
      const advice = adviceOf(ended)
      assert.ok(advice !== undefined && count < MAX_ADVICE, "the advice doesn't lead to an end")
      ended = await this.run(advice)
      // Only a rotation's own commands do its work. Others take something out of the way.
      if (ended.exitCode === 0 && !advice.startsWith('lockstep rotate'))
        ended = await this.run(command)
    }
  }

  /** Runs a command that a fault or a flag has to stop. */
  async expectStop(command: string): Promise<void> {
    assert.notEqual((await this.run(command)).exitCode, 0, "it didn't stop")
  }

  /** Asserts that the secret has this password, that every HSM has it, and that a check says so. */
  async expectReady(expected: string): Promise<void> {
    const { username, password } = await this.site.application()
    assert.ok(password === expected, 'the secret has another password')
    const held = await this.site.holds(`CU:${username}`, password)
    assert.ok(held.every(Boolean), "an HSM doesn't have the secret's password")
    assert.equal((await this.run('lockstep check payments')).exitCode, 0, 'a false alarm')
  }
}

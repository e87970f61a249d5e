import { existsSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CloudHSMV2 } from '@aws-sdk/client-cloudhsm-v2'
import { expect } from '@jest/globals'
import { subnetOf } from '../../../src/simulator/aws/cloudhsm.js'
import { runOnFleet } from '../../harness/in-process-command.js'
import { spawnProgram } from '../../harness/lockstep.js'
import { readSecretValue } from '../../harness/read-secret.js'
import { accessTo, type RunningFleet, simulate } from '../../harness/simulator.js'
import { installPrograms, type ReaderOptions, runAsReader } from '../reader.js'
import { applyDiff, type GuideBlock, readGuide } from './guide.js'

/** An application. It never reads lockstep.yaml, so it changes only when the team changes it. */
export interface TeamApplication {
  readonly region: string
  clusterId: string
  /** The name of the secret that it reads. */
  secret: string
  /** The labels of the keys that it needs. Instances of one application share this list. */
  readonly keys: string[]
}

const BLOCKS = ['docs/change-a-family.md', 'docs/leaked-password.md'].flatMap(readGuide)
const ACCOUNT = '111122223333'

const HOOKS = {
  'stop-signer': 'touch "stopped-$LOCKSTEP_REGION"; echo "$LOCKSTEP_REGION" >> stops',
  'restart-signer': 'rm -f "stopped-$LOCKSTEP_REGION"',
}

/** A team that follows the guides, with its host, its simulated fleet and its applications. */
export class Team implements AsyncDisposable {
  readonly applications = new Set<TeamApplication>()
  /** What the team writes in place of an example, such as the real ID of a new cluster. */
  readonly substitutions = new Map<string, string>()
  /** The guides' blocks that the team hasn't followed yet. */
  readonly unusedBlocks = new Set(BLOCKS)
  readonly #home: string

  private constructor(readonly fleet: RunningFleet) {
    this.#home = join(fleet.dir, 'host')
  }

  /** Starts the simulator, and sets up a host with lockstep and the hooks. */
  static async open(fleet: object): Promise<Team> {
    const team = new Team(await simulate(fleet))
    await mkdir(team.#home, { mode: 0o700 })
    installPrograms(team.#home)
    for (const [name, code] of Object.entries(HOOKS))
      await writeFile(join(team.#home, name), `#!/bin/sh\n${code}\n`, { mode: 0o700 })
    return team
  }

  /**
   * Carries out the blocks under a heading, and returns what the last of them has printed.
   * @param options.blocks chooses some of them by their index, so that the team can act in between
   */
  async follow(
    heading: string,
    { blocks, ...options }: ReaderOptions & { readonly blocks?: readonly number[] } = {},
  ): Promise<string> {
    let output = ''
    for (const [index, block] of blocksUnder(heading).entries()) {
      if (blocks && !blocks.includes(index)) continue
      const text = this.#substitute(block)
      if (block.language === 'sh') output = await this.shell(text, options)
      else if (block.language === 'yaml') await this.write('lockstep.yaml', text)
      else await this.write('lockstep.yaml', applyDiff(await this.read('lockstep.yaml'), text))
      this.unusedBlocks.delete(block)
    }
    return output
  }

  /** Makes the opposite of a section's edit. */
  async revert(heading: string): Promise<void> {
    for (const block of blocksUnder(heading).filter(({ language }) => language === 'diff')) {
      const file = await this.read('lockstep.yaml')
      await this.write('lockstep.yaml', applyDiff(file, this.#substitute(block), { reverse: true }))
    }
  }

  /** Runs commands at a terminal, expects them to succeed, and returns their output. */
  async shell(script: string, options: ReaderOptions = {}): Promise<string> {
    const env = { ...this.fleet.env, AWS_PAGER: '', ...options.env }
    const { exitCode, output } = await runAsReader(script, this.#home, { ...options, env })
    expect(output).not.toContain('TEST-')
    if (exitCode !== 0) throw new Error(`${script}\nhas exited with ${exitCode}:\n${output}`)
    return output
  }

  /** Runs a command that no guide prints, in this process, and returns its standard output. */
  async run(line: string, exitCode = 0): Promise<string> {
    const env = { ...this.fleet.env, HOME: this.#home }
    const result = await runOnFleet({ cwd: this.#home, env }, line)
    if (result.exitCode === exitCode) return result.stdout
    throw new Error(`${line} has exited with ${result.exitCode}:\n${result.stderr}${result.stdout}`)
  }

  /** Expects that every application is running, can log in with its secret, and sees its keys. */
  async expectApplicationsToWork(): Promise<void> {
    for (const application of this.applications) {
      const { region, secret, keys } = application
      const listing = await this.#runAs(application, 'key list --max-items 100')
      const isStopped = existsSync(join(this.#home, `stopped-${region}`))
      const missingKeys = keys.filter((label) => !listing.includes(`"${label}"`))
      const found = { region, secret, isStopped, missingKeys }
      expect(found).toEqual({ region, secret, isStopped: false, missingKeys: [] })
    }
  }

  /** Lets an application create a key on its cluster. All its instances then need that key. */
  async createKey(application: TeamApplication): Promise<void> {
    const label = `data-${application.keys.length}`
    const line = `key generate-symmetric aes --label ${label} --key-length-bytes 32`
    await this.#runAs(application, line)
    application.keys.push(label)
  }

  /** Reads an application's secret. */
  async readLogin({ region, secret }: TeamApplication) {
    const { username, password } = await readSecretValue(this.fleet, region, secret)
    return { username: String(username), password: String(password) }
  }

  /** Returns the Regions in which `before-change` has run during `work`. */
  async recordStops(work: () => Promise<unknown>): Promise<string[]> {
    await this.write('stops', '')
    await work()
    return (await this.read('stops')).split('\n').filter(Boolean)
  }

  /**
   * Backs a cluster up, creates a clone of it in another Region as the guide says, and returns its
   * ID. That replaces `exampleId` from now on.
   */
  async createClone(
    original: string,
    region: string,
    exampleId: string,
    { isCold = false } = {},
  ): Promise<string> {
    await this.fleet.fault('backed-up', '--cluster', original, '--copy-to', region)
    const aws = new CloudHSMV2(accessTo(this.fleet, region))
    const backupId = (await aws.describeBackups()).Backups?.[0]?.BackupId ?? ''
    const env = {
      REGION: region,
      BACKUP: backupId,
      SUBNET_A: subnetOf(ACCOUNT, `${region}a`),
      SUBNET_B: subnetOf(ACCOUNT, `${region}b`),
    }
    const output = await this.follow('Create a clone', { blocks: [0], env })
    const [clusterId = ''] = /cluster-\w{11}/.exec(output) ?? []
    if (!isCold)
      await this.follow('Create a clone', { blocks: [1], env: { ...env, CLUSTER: clusterId } })
    this.substitutions.set(exampleId, clusterId)
    return clusterId
  }

  /** Deletes a cluster as the guide says. */
  async deleteCluster(region: string, clusterId: string): Promise<void> {
    const env = { REGION: region, CLUSTER: clusterId }
    for (const hsmId of await this.listHsms(clusterId))
      await this.follow('Delete a cluster', { blocks: [0], env: { ...env, HSM: hsmId } })
    await this.follow('Delete a cluster', { blocks: [1], env })
  }

  /** Returns the IDs of a cluster's HSMs. */
  async listHsms(clusterId: string): Promise<string[]> {
    const { hsms } = await this.fleet.state()
    return hsms.filter((hsm) => hsm.clusterId === clusterId).map(({ hsmId }) => hsmId)
  }

  /** Reads a file of the host. */
  read(name: string): Promise<string> {
    return readFile(join(this.#home, name), 'utf8')
  }

  /** Writes a private file on the host. */
  write(name: string, text: string): Promise<void> {
    return writeFile(join(this.#home, name), text, { mode: 0o600 })
  }

  /** Stops the simulator, and removes the host's files. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.fleet.stop()
  }

  #substitute({ text }: GuideBlock): string {
    return [...this.substitutions].reduce((result, [from, to]) => result.replaceAll(from, to), text)
  }

  async #runAs(application: TeamApplication, line: string): Promise<string> {
    const { clusterId, secret } = application
    const { username, password } = await this.readLogin(application)
    const env = { CLOUDHSM_ROLE: 'crypto-user', CLOUDHSM_PIN: `${username}:${password}` }
    const args = [...line.split(' '), '--cluster-id', clusterId]
    const { exitCode, stdout } = await spawnProgram(this.fleet.ready.cloudhsmCli, args, { env })
      .ended
    if (exitCode !== 0) throw new Error(`${secret} doesn't work on ${clusterId}: ${stdout}`)
    return stdout
  }
}

function blocksUnder(heading: string): GuideBlock[] {
  const blocks = BLOCKS.filter((block) => block.heading === heading)
  if (blocks.length === 0) throw new Error(`no guide has a block under "${heading}"`)
  return blocks
}

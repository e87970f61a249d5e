// `npm run contract`: the only file of the suite that can reach AWS. No test imports it.
import { mkdtempSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { STS } from '@aws-sdk/client-sts'
import { endpointOf } from '../../src/aws/endpoint.js'
import { SIGNALS } from '../../src/cli/interrupts.js'
import { printableLines } from '../../src/common/printable.js'
import { VERSION } from '../../src/common/version.js'
import { openClient } from '../../src/hsm/open-client.js'
import { Transcript } from '../../src/hsm/transcript/transcript.js'
import { type Belief, formatError, tryBelief } from './belief.js'
import { CLI_BELIEFS, REPLICA_BELIEFS } from './beliefs/index.js'
import { ClusterLab, describeCluster, type TestCluster } from './cluster-lab.js'
import { formatRequest } from './guided.js'
import { type Options, readAdmin, readOptions, requireConfirmation } from './options.js'
import { isAwsEndpoint, type Result } from './result.js'
import { SecretLab } from './secret-lab.js'
import type { Clock, Request, Surroundings } from './surroundings.js'

const EXIT = { notHeld: 1, stopped: 3, leftovers: 6, interrupted: 130 }

const say = (text: string) => void process.stderr.write(`${printableLines(text)}\n`)

const fail = (error: Error) => {
  say(`Error: ${formatError(error)}`)
  process.exitCode = EXIT.stopped
}

/** What takes AWS a minute takes the simulator a second. */
const rehearsalClock = (): Clock => {
  let now = 0
  const sleep = (ms: number) => {
    now += ms
    return setTimeout(ms / 40)
  }
  return { now: () => now, sleep }
}

/** One run after its confirmation. */
class Run {
  readonly #folder = mkdtempSync(resolve('contract-result-'))

  constructor(
    private readonly options: Options,
    private readonly result: Result,
    private readonly transcript: Transcript,
    private readonly hsms: ClusterLab | undefined,
    private readonly secrets: SecretLab,
  ) {}

  async tryAll(): Promise<void> {
    if (this.hsms) await this.#tryCluster(this.hsms)
    if (this.options.regions.length === 0) return
    for (const belief of chosen(REPLICA_BELIEFS, this.options))
      await this.#try(belief, this.secrets, 'replicas')
  }

  async #tryCluster(lab: ClusterLab): Promise<void> {
    const version = await (await openClient(lab.clientOptions)).version().catch(() => null)
    this.result.cluster = { cliVersion: version ?? 'unknown', hsmType: lab.cluster.hsmType }
    const serials = await (await lab.connect()).serialNumbers().catch(() => [])
    if (serials.some((serial) => /^SIM-/.test(serial))) this.result.against = 'rehearsal'
    await lab.requireConfirmedClusters()
    // A wrong password shows before there is anything to clean up.
    for (const cluster of lab.clusters) await lab.openAsAdmin(cluster)
    for (const belief of chosen(CLI_BELIEFS, this.options)) {
      await this.#try(belief, lab, 'cloudhsm-cli')
      await lab.closeAll()
      if (lab.hasAdminFailed) throw new Error("the admin can't log in any more")
    }
  }

  async #try<Lab>(belief: Belief<Lab>, lab: Lab, about: 'cloudhsm-cli' | 'replicas') {
    if (this.secrets.around.signal.aborted) return
    this.transcript.mark(belief.name)
    const { outcome, reason } = await tryBelief(belief, lab)
    say(`${outcome.padEnd(10)}${belief.name}${reason ? `\n${''.padEnd(12)}${reason}` : ''}`)
    // An error's message may have IDs.
    this.result.beliefs.push({
      belief: belief.name,
      about,
      outcome,
      ...(outcome === 'skipped' && { reason }),
    })
    if (outcome === 'not held' || outcome === 'unsettled') process.exitCode = EXIT.notHeld
  }

  async cleanUp(): Promise<void> {
    if (this.hsms?.hasAdminFailed) say("The admin's login didn't succeed, so it isn't tried again.")
    if (this.secrets.leftovers.length > 0) say('Deleting the secrets. That takes a few minutes.')
    this.transcript.mark('Cleanup')
    await Promise.all([this.hsms?.cleanUp(), this.secrets.cleanUp()])
  }

  /** It runs at exit, so also after a second Ctrl-C. */
  report(): void {
    const { result, hsms, secrets } = this
    const left = [...(hsms?.leftovers ?? []), ...secrets.leftovers]
    if (secrets.around.signal.aborted) process.exitCode = EXIT.interrupted
    if (left.length > 0) {
      process.exitCode = EXIT.leftovers
      say(
        ['These may be left. docs/test-cluster.md says how to delete them:', ...left].join('\n  '),
      )
    } else say('No throwaway user, key or secret is left.')
    for (const reminder of hsms?.reminders ?? []) say(reminder)
    writeFileSync(join(this.#folder, 'result.json'), `${JSON.stringify(result, null, 2)}\n`)
    writeFileSync(
      join(this.#folder, 'transcript.txt'),
      this.transcript.format(`contract, ${result.against}`),
    )
    say(`Wrote result.json and transcript.txt to ${this.#folder}`)
    if (result.against === 'aws')
      say('Read them, and attach them to an issue "Result from real hardware".')
    else say("This was a rehearsal: it says nothing about AWS, so don't send it.")
  }
}

const chosen = <Lab>(beliefs: readonly Belief<Lab>[], { only }: Options) =>
  beliefs.filter((belief) => belief.switch === only || belief.name.includes(only))

const stopOnSignals = (stop: AbortController): void => {
  let firstAt = 0
  const onSignal = (signal: string) => {
    // npm passes a Ctrl-C on, so each arrives twice.
    if (stop.signal.aborted && signal === 'SIGINT' && Date.now() - firstAt > 1_000) process.exit()
    if (stop.signal.aborted) return
    firstAt = Date.now()
    say('Stopping. To exit without cleaning up, press Ctrl-C again.')
    stop.abort(new Error('interrupted'))
  }
  for (const signal of SIGNALS) process.on(signal, onSignal)
  // A closed terminal mustn't end the cleanup.
  process.stderr.on('error', () => {})
}

const readEndpoints = async () => ({
  cloudhsm_v2: await endpointOf('cloudhsm_v2', { profile: null }),
  secrets_manager: await endpointOf('secrets_manager', { profile: null }),
  sts: await endpointOf('sts', { profile: null }),
})

const confirm = async (options: Options, clusters: readonly TestCluster[], sts: object) => {
  const ids: string[] = clusters.map(({ clusterId }) => clusterId)
  for (const { clusterId, region, hsmType, ignored } of clusters) {
    if (ignored.length > 0) throw new Error(`${ignored[0]} of ${clusterId} isn't ACTIVE`)
    say(
      `This creates, locks and deletes throwaway users and keys on ${clusterId} (${region}, ${hsmType}).`,
    )
  }
  const [region] = options.regions
  if (region !== undefined) {
    const { Account } = await new STS({ ...sts, region }).getCallerIdentity()
    say(
      `This creates and deletes throwaway secrets in account ${Account} (${options.regions.join(', ')}).`,
    )
    if (ids.length === 0) ids.push(String(Account))
  }
  for (const id of ids) await requireConfirmation(id, options)
}

const main = async (): Promise<void> => {
  const options = readOptions()
  const possible: Belief<never>[] = [
    ...(options.clusters.length > 0 ? CLI_BELIEFS : []),
    ...(options.regions.length > 0 ? REPLICA_BELIEFS : []),
  ]
  if (chosen(possible, options).length === 0) throw new Error('no belief matches --only')
  const endpoints = await readEndpoints()
  const isAws = Object.values(endpoints).every(isAwsEndpoint)
  const aws = (service: keyof typeof endpoints) => ({
    endpoint: endpoints[service],
    ignoreConfiguredEndpointUrls: true,
    requestHandler: { connectionTimeout: 5_000, socketTimeout: 30_000 },
  })
  const clusters = await Promise.all(options.clusters.map((ref) => describeCluster({ aws }, ref)))
  await confirm(options, clusters, aws('sts'))

  const [cluster, clone] = clusters
  const stop = new AbortController()
  const ask = cluster && (async (request: Request) => say(formatRequest(request, cluster)))
  const around: Surroundings = {
    aws,
    clock: isAws ? { now: Date.now, sleep: setTimeout } : rehearsalClock(),
    signal: stop.signal,
    ask: options.guided ? ask : undefined,
  }
  const transcript = new Transcript()
  const setup = cluster && {
    cluster,
    clone,
    admin: await readAdmin(options),
    env: process.env,
    transcript,
  }
  const result: Result = {
    against: isAws ? 'aws' : 'rehearsal',
    date: new Date().toISOString().slice(0, 10),
    lockstep: VERSION,
    cluster: null,
    beliefs: [],
  }
  const hsms = setup && new ClusterLab(around, setup)
  const run = new Run(options, result, transcript, hsms, new SecretLab(around, options.regions))
  process.on('exit', () => run.report())
  stopOnSignals(stop)
  await run.tryAll().catch(fail)
  await run.cleanUp()
}

process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] = 'true'
await main().catch(fail)
process.exit()

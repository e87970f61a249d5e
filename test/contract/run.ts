// `npm run contract` tries the beliefs on real AWS, as docs/test-cluster.md describes. `npm test` never does.
import { AssertionError } from 'node:assert'
import { parseArgs } from 'node:util'
import { openAws } from '../../src/aws/open-aws.js'
import { chooseUtility } from '../../src/client-config/installation.js'
import { parseClusterRef } from '../../src/clusters/cluster.js'
import { systemClock } from '../../src/common/clock.js'
import { isRegionName } from '../../src/common/ids.js'
import { requireTypable } from '../../src/common/password.js'
import { openClient } from '../../src/hsm/open-client.js'
import { hasTerminal } from '../../src/ui/prompts.js'
import { TerminalOperator } from '../../src/ui/terminal-operator.js'
import { type Belief, Skipped, type Surroundings } from './belief.js'
import { HSM_BELIEFS } from './hsm-beliefs.js'
import { findCluster, HsmLab } from './hsm-lab.js'
import { SECRET_BELIEFS } from './secret-beliefs.js'
import { SecretLab } from './secret-lab.js'

const USAGE = `Run this in a terminal, with at least one Region or cluster:
npm run contract -- [--region REGION]… [--cluster REGION/CLUSTER-ID]… [--admin NAME] [--only TEXT]`

// A signal ends questions, but no call or command, because cleaning up needs those.
const interruption = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, interrupt)
const person = new TerminalOperator(interruption.signal)
const operator = new TerminalOperator(new AbortController().signal)
const surroundings: Surroundings = { aws: openAws(operator), wait: systemClock.wait, arrange }

await main().catch(reportError)

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      region: { type: 'string', multiple: true, default: [] },
      cluster: { type: 'string', multiple: true, default: [] },
      admin: { type: 'string', default: 'admin' },
      only: { type: 'string', default: '' },
    },
  })
  const { region: regions, cluster: names, admin, only } = values
  if (!hasTerminal() || !regions.every(isRegionName)) throw new Error(USAGE)
  const clusters = await Promise.all(names.map(readCluster))
  const region = regions[0] ?? clusters[0]?.region
  if (region === undefined) throw new Error(USAGE)

  person.note(`You are ${await surroundings.aws.callerArn({ region })}. This creates and deletes:`)
  for (const name of names) person.note(`  users, an admin and keys on ${name}`)
  for (const name of regions) person.note(`  secrets in ${name}`)
  if (!(await person.askYesNo('Are they only for tests?'))) throw new Error('Nothing was changed.')

  if (clusters.length > 0) await tryHsms(clusters, admin, only)
  if (regions.length === 0) return
  const lab = new SecretLab(surroundings, region, regions[1])
  for (const belief of SECRET_BELIEFS) await tryBelief(belief, lab, only)
  await lab.cleanUp().catch(reportError)
  for (const { label } of lab.left) person.note(`Delete ${label}.`)
}

async function tryHsms(clusters: HsmLab['clusters'], name: string, only: string): Promise<void> {
  const utility = chooseUtility({}, clusters)
  const client = await openClient({ utility, operator, listed: () => clusters })
  const password = await person.askSecret(`The password of ${name}:`)
  requireTypable(password, `the password of ${name}`)
  const lab = new HsmLab(surroundings, client, clusters, { user: { type: 'CO', name }, password })
  try {
    await lab.requireAdmin()
    person.note(`${utility} ${(await client.version()) ?? ''} on ${clusters[0]?.hsmType}`)
    for (const belief of HSM_BELIEFS[utility]) {
      await lab.reset()
      await tryBelief(belief, lab, only)
    }
  } finally {
    await lab.cleanUp().catch((error) => {
      reportError(error)
      person.note(`Delete the users and keys whose names begin with ${lab.prefix}.`)
    })
  }
}

async function tryBelief<Lab>(belief: Belief<Lab>, lab: Lab, only: string): Promise<void> {
  if (interruption.signal.aborted || !belief.fact.includes(only)) return
  person.note('', `Belief: ${belief.fact}`, `  ${belief.basis}`)
  try {
    await belief.check(lab)
    person.note('  held')
  } catch (error) {
    if (error instanceof Skipped) return person.note(`  skipped: ${error.message}`)
    const outcome = error instanceof AssertionError ? 'NOT HELD' : 'UNSETTLED'
    person.note(`  ${outcome}. This rests on it: ${belief.neededBy}`)
    reportError(error as Error)
  }
}

function readCluster(text: string) {
  const { region, clusterId, profile } = parseClusterRef(text) ?? {}
  if (!region || !clusterId || profile) throw new Error(USAGE)
  return findCluster(surroundings, { region, clusterId })
}

async function arrange(instruction: string): Promise<void> {
  // A note would wrap the command.
  person.write(process.stderr, `${instruction}\n`)
  if (!(await person.askYesNo('Have you done that?'))) throw new Skipped('You left a step out.')
}

function interrupt(): void {
  if (!interruption.signal.aborted) person.note('Finishing this belief, and cleaning up.')
  interruption.abort()
  process.exitCode = 1
}

function reportError({ message }: Error): void {
  person.note(message)
  process.exitCode = 1
}

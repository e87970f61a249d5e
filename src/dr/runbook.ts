import { readFileSync } from 'node:fs'
import Mustache from 'mustache'
import { chooseUtility } from '../client-config/installation.js'
import type { Cluster } from '../clusters/cluster.js'
import { isoTime } from '../common/clock.js'
import { LockstepError, orError, throwIfInterrupted, withoutErrors } from '../common/errors.js'
import { groupBy } from '../common/maps.js'
import { packagePath } from '../common/package-path.js'
import { printable } from '../common/printable.js'
import { formatDay, formatList, shellWord } from '../common/text.js'
import type { OpenFamily } from '../family/family.js'
import { parseSecretSource } from '../family/password-source.js'
import { capabilitiesOf } from '../hsm/capabilities.js'
import { secretsOf } from '../regions/secrets/served-secret.js'
import { awsFlags } from './cold-start.js'

const TEMPLATE = packagePath('templates/runbook.md')

/**
 * Builds the disaster recovery runbook as Markdown, for an operator who has nothing but this page.
 * It contains no password. The facts come from lockstep.yaml. The clusters are only listed to find
 * out which utility fits, so one Region's answer is enough.
 * @throws {LockstepError} the error of the source's Region, if no Region lists its clusters
 */
export async function buildRunbook(family: OpenFamily): Promise<string> {
  const { settings } = family
  const { members, regions, users, state } = settings
  const clusters = await listReachableClusters(family)
  const utility = chooseUtility(settings, clusters)
  const clusterRows = describeClusterRows(family)
  const secrets = regions.flatMap((region) => secretsOf(family, region))
  const facts = {
    family: settings.name,
    day: formatDay(isoTime(family.clock.now())),
    simulated: await family.aws.isSimulated(family.scopeOf(clusters[0].region)),
    // The template has a section for each utility, under its name.
    [utility]: true,
    listsKeys: capabilitiesOf(utility).listsKeys,
    regions,
    clusterRows,
    hasOneRegion: regions.length === 1,
    hasCold: clusterRows.length > members.length || members.some(({ role }) => role === 'cold'),
    hasHooks: settings.hooks['before-change'] !== undefined,
    alternate: settings.alternate,
    roles: [...new Set(members.flatMap(({ roleArn }) => roleArn ?? []))],
    users: users.map((user) => ({ ...user, role: user.type === 'CU' ? 'crypto-user' : 'admin' })),
    admin: members[0].admin.name,
    hasAdminState: settings.adminState !== undefined,
    adminSecrets: describeAdminSecrets(family),
    signers: Object.values(settings.signers)
      .flat()
      .map(({ name }) => name)
      .join(', '),
    secrets: [...new Set(secrets.map(({ secret }) => shellWord(secret.name)))],
    stateFolder: state.kind === 'file' && state.value,
    // Mustache calls the returned function with the text between `{{#run}}` and `{{/run}}`.
    run: () => (command: string) => escapeFact(family.commandLine(command)),
  }
  return Mustache.render(readFileSync(TEMPLATE, 'utf8'), facts, {}, { escape: escapeFact })
}

/**
 * Keeps a fact within its line, and within its backticks. That is enough, because the template has
 * paths and other free text only in code, where Markdown means nothing else.
 */
function escapeFact(fact: unknown): string {
  return printable(String(fact)).replaceAll('`', '\\x60')
}

async function listReachableClusters(family: OpenFamily): Promise<[Cluster, ...Cluster[]]> {
  const { settings, operator } = family
  const answers = await Promise.all(
    settings.regions.map((region) => orError(family.listClusters(region))),
  )
  throwIfInterrupted(operator.signal)
  const errors = answers.filter((answer) => answer instanceof LockstepError)
  const [first, ...others] = withoutErrors(answers).flat()
  if (first === undefined) throw errors[0]
  for (const { text } of errors) operator.report({ type: 'warning', message: text })
  return [first, ...others]
}

/** Returns a row for each cluster, and for each Region that has only backups. */
function describeClusterRows(family: OpenFamily) {
  const { members, regions } = family.settings
  const withOnlyBackups = regions
    .filter((region) => !members.some((member) => member.region === region))
    .map((region) => ({
      ...family.scopeOf(region),
      clusterId: '',
      role: 'cold, only backups',
      admin: members[0].admin,
    }))
  return [...members, ...withOnlyBackups].map((row) => ({
    region: row.region,
    clusterId: row.clusterId,
    kind: row.role,
    admin: row.admin.name,
    at: shellWord(awsFlags(row)),
  }))
}

function describeAdminSecrets({ settings }: OpenFamily) {
  const members = settings.members.filter(
    ({ adminPassword }) => adminPassword.kind === 'secretsmanager',
  )
  return [...groupBy(members, ({ adminPassword }) => adminPassword.value)].map(
    ([value, sharing]) => {
      const { id, region } = parseSecretSource(value)
      return {
        id: shellWord(id),
        region,
        clusters: formatList(sharing.map(({ clusterId }) => clusterId)),
      }
    },
  )
}

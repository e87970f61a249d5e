import { randomBytes } from 'node:crypto'
import {
  clusterNamesOf,
  FAMILY,
  type Fleet,
  formatFleet,
  secretOf,
  USER,
  usualFleet,
} from './fleet.js'
import { type AwsCli, type Bench, median, projectPath, timed } from './measure.js'
import { Site } from './site.js'
import { atLeast, atMost, print, row, seconds, times } from './table.js'

/** Compares a calm rotation and its downtime with `team-script.sh`, and with the limit. */
export const measureRotation = async ({ program, quick, aws }: Bench): Promise<void> => {
  const fleet = usualFleet(quick)
  print(`A rotation on ${formatFleet(fleet)}`)
  // Each has its own secret: lockstep would take the script's version for a claim.
  await using ourSite = await Site.open(program, fleet)
  await using theirSite = await Site.open(program, fleet)

  const ours = []
  const theirs = []
  // They take turns, so that load on the machine affects both equally.
  for (let round = 0; round < (quick ? 1 : 3); round++) {
    ours.push(await ourSite.rotate())
    if (aws !== null) theirs.push(await rotateByScript(theirSite, aws))
  }

  const job = median(ours, 'seconds')
  row('whole job', seconds(job))
  if (aws !== null) {
    const script = median(theirs, 'seconds')
    const speed = script / job
    row("  the script's", seconds(script), `${times(speed)} its speed ${atLeast(1.5, speed)}`)
  }

  const downtime = median(ours, 'downtime')
  row('downtime', seconds(downtime))
  if (aws !== null) {
    const script = median(theirs, 'downtime')
    const share = downtime / script
    row("  the script's", seconds(script), `${times(share)} as long ${atMost(0.5, share)}`)
  }
  const limit = shortestDowntime(fleet)
  if (limit > 0) {
    const excess = downtime / limit
    row('  the limit', seconds(limit), `${times(excess)} as long ${atMost(2.5, excess)}`)
  }

  // The first rotation of a secret has fewer labels to move than all later ones.
  printRequests(ours.at(-1)?.requests ?? [])
}

/** The seconds for a change and a login in each of the three groups, and one move of a label. */
const shortestDowntime = ({ hsmMs, awsMs }: Fleet): number => (3 * 2 * hsmMs + awsMs) / 1000

const printRequests = (requests: readonly string[]): void => {
  const count = (operation: string) => String(requests.filter((name) => name === operation).length)
  row('requests to AWS', String(requests.length))
  row('  versions added', count('PutSecretValue'))
  row('  labels moved or removed', count('UpdateSecretVersionStage'))
}

const rotateByScript = async (site: Site, aws: AwsCli) => {
  const { VersionId = '' } = await site.readSecret()
  const env = {
    ...site.env(),
    AWS_CLI: aws.path,
    AWS_DEFAULT_REGION: 'us-east-1',
    SECRET: secretOf(FAMILY, USER),
    CURRENT_VERSION: VersionId,
    USERNAME: USER,
    NEW: `TEST-${randomBytes(8).toString('hex')}`,
    BEFORE_CHANGE: site.hook('before-change'),
    AFTER_CHANGE: site.hook('after-change'),
  }
  const args = [projectPath('test/bench/team-script.sh'), ...clusterNamesOf(site.fleet)]
  return site.judge(() => timed('sh', args, env))
}

import { groupBy } from '../../common/group-by.js'
import { cutShort, formatList } from '../../common/text.js'
import type { RecoveryPlan, SecretPlan, TaskName } from '../../dr/result.js'
import type { Settings } from '../../family/settings.js'
import type { Called } from '../check/row.js'
import { whyOf } from '../check/words.js'

/** The name of each task on the screen. */
export const TITLES: Readonly<Record<TaskName, string>> = {
  primary: 'Secrets',
  rotation: 'Rotation',
  repair: 'Repair',
  check: 'Check',
}

/** What a failover or a failback will do, to read before you confirm it. */
export const renderRecoveryPlan = (
  plan: RecoveryPlan,
  called: Called,
  isSimulator: boolean,
): string => {
  const { settings } = called
  const steps = plan.tasks.flatMap((name, index) =>
    linesOf(name, plan, settings).map(
      (text, row) => `  ${(row === 0 ? `${index + 1}  ${TITLES[name]}` : '').padEnd(13)}${text}`,
    ),
  )
  const hasHooks = Boolean(settings.beforeChange || settings.afterChange)
  return [
    `${isSimulator ? 'SIMULATOR: ' : ''}${headingOf(plan, settings)}`,
    ...steps,
    ...remarksOf(plan, called),
    ...(isSimulator && hasHooks
      ? ['Warning: the HSMs are simulated, but the hooks will really run.']
      : []),
  ].join('\n')
}

const headingOf = (
  { action, lost, returning, tasks }: RecoveryPlan,
  { name }: Settings,
): string => {
  const parts = [
    returning.length > 0 && `with ${formatList(returning)}`,
    lost.length > 0 && `without ${formatList(lost)}`,
  ].filter(Boolean)
  if (parts.length > 0)
    return `${action === 'failover' ? 'Failover' : 'Failback'} of ${name} ${parts.join(', ')}`
  return tasks.includes('primary')
    ? `Failback of the secrets of ${name}`
    : `${name} has no lost Region, so there is only a check`
}

const linesOf = (name: TaskName, plan: RecoveryPlan, settings: Settings): readonly string[] => {
  switch (name) {
    case 'primary':
      return secretLines(plan)
    case 'rotation':
      return rotationLines(plan)
    case 'repair':
      return repairLines(plan, settings)
    case 'check':
      return ["log in with each Region's own copy of the password"]
  }
}

const secretLines = ({ lost, secrets }: RecoveryPlan): readonly string[] => {
  const alike = groupBy(
    secrets.filter((secret) => movesOf(secret).length > 0),
    (secret) => movesOf(secret).join(),
  )
  const state = lost.length > 0 ? `${formatList(lost)} as lost` : 'that no Region is lost'
  return [
    `note ${state}, for every host`,
    ...[...alike.values()].flatMap((some) => [
      `${cutShort(
        some.map(({ name }) => name),
        ', ',
        2,
      )}:`,
      ...movesOf(some[0]).map((move) => `  ${move}`),
    ]),
  ]
}

const movesOf = ({ from, primary, promotes, replaces }: SecretPlan): readonly string[] =>
  [
    promotes && `promote the replica in ${primary}`,
    from !== primary && `make ${primary} the primary, with the versions of ${from}`,
    replaces.length > 0 && `overwrite ${formatList(replaces)} from ${primary}`,
  ].filter((move) => move !== false)

const rotationLines = ({ rotation }: RecoveryPlan): readonly string[] => {
  if (rotation === null) return []
  const { rotationId, repair, command, owner } = rotation
  const verbs = repair
    ? { resume: 'finish the repair', rollback: 'cancel the repair' }
    : { resume: 'finish', rollback: 'roll back' }
  return [
    `${verbs[command]} ${rotationId}`,
    ...(owner ? [`take it from process ${owner.pid} on ${owner.host}, which may still run`] : []),
  ]
}

const repairLines = (
  { returning, repairs }: RecoveryPlan,
  { beforeChange, afterChange, adminStore }: Settings,
): readonly string[] => {
  const hooks =
    returning.length > 0
      ? `the hooks stop and start the applications of ${formatList(returning)}`
      : 'the hooks run only where the password is wrong'
  return [
    `set and verify the current password in ${formatList(repairs)}`,
    ...(adminStore ? ["also the admins', if they're behind or being rotated"] : []),
    ...(beforeChange || afterChange ? [hooks] : []),
  ]
}

const remarksOf = (
  { lost, returning, before, skip, secrets, tasks }: RecoveryPlan,
  called: Called,
): readonly string[] => {
  const { lock, beforeChange, store } = called.settings
  const findings = before.findings.filter(
    ({ code, severity }) => code !== 'REGION_LOST' && severity !== 'warning',
  )
  const answering = before.findings.flatMap((finding) =>
    finding.code === 'REGION_LOST' && finding.answers ? [finding.region] : [],
  )
  const cold = lost.length > 0 ? before.regions.filter((region) => region.cold.length > 0) : []
  const isTableLost = before.regions.some(
    ({ region, state }) => state === 'lost' && region === lock?.region,
  )
  return [
    ...answering.map(
      (region) => `Warning: AWS still answers in ${region}. Stop its applications and jobs.`,
    ),
    ...secrets
      .filter(({ isUnproven }) => isUnproven)
      .map(
        ({ name, from }) =>
          `Warning: ${name} in ${from} isn't a replica. Unless it was promoted, it's another secret: compare its ARN with the runbook's.`,
      ),
    ...secrets
      .filter(({ newerIn }) => newerIn.length > 0)
      .map(
        ({ name, from, newerIn }) =>
          `Warning: ${name} is newer in ${formatList(newerIn)}, but the password of ${from} counts. Rotate afterward.`,
      ),
    lost.length > 0 &&
      secrets.some(({ from }) => returning.includes(from)) &&
      `Warning: ${formatList(lost)} may have a newer password. If you have rotated since the failover, rotate again afterward.`,
    ...findings.slice(0, 5).map((finding) => `Found: ${whyOf(finding, called)}`),
    skip.length > 0 && `It continues without ${formatList(skip)}.`,
    ...cold.map(({ region }) => `${region} is cold. The commands that start it come at the end.`),
    secrets.some(({ replaces }) => replaces.length > 0) &&
      'While AWS overwrites a copy, applications there may be unable to read it.',
    returning.length > 0 &&
      !beforeChange &&
      'Keep the applications of a Region that comes back stopped until the end.',
    returning.length > 0 &&
      store?.kind !== 'secretsmanager' &&
      `Applications in ${formatList(returning)} need the current password before they start: see "lockstep store get".`,
    Boolean(lock) &&
      !isTableLost &&
      tasks.includes('repair') &&
      'It takes the locks from any other run on these clusters.',
  ].filter((remark) => remark !== false)
}

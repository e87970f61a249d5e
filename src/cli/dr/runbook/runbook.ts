import { arnIn } from '../../../aws/access.js'
import { userKey } from '../../../common/hsm-user.js'
import { formatDay, formatList, shellWord } from '../../../common/text.js'
import { regionsUsedBy } from '../../../family/members.js'
import { notifiesOnlyIn } from '../../../notifications/notify-form.js'
import { code, table, text } from '../../../report/markdown-text.js'
import { formatCommand, hasFlag } from '../../command-line.js'
import { byHand } from './by-hand.js'
import { coldStart, goCold, restore } from './clusters.js'
import {
  bullets,
  checkCommand,
  compareKeys,
  lockstep,
  type Page,
  type Paragraphs,
  shell,
} from './page.js'

/** A line for the owner to fill in. */
const BLANK = '\\_'.repeat(20)

const rolesOf = ({ clusters }: Page): readonly string[] => [
  ...new Set(clusters.map(({ roleArn }) => roleArn).filter((arn) => arn !== null)),
]

/** The page for an operator who has nothing else, as Markdown. The most urgent task comes first. */
export const renderRunbook = (page: Page): string => {
  const roles = rolesOf(page)
  const sections = Object.entries({
    'Fail over': failOver(page),
    'Start a cold cluster': coldStart(page),
    'Fail back': failBack(page),
    'Restore a cluster from a backup': restore(page),
    'A password has leaked': leak(page),
    'Rotate the admins': rotateAdmins(page),
    'A day without lockstep': byHand(page),
    'Have this ready': haveReady(page),
    'Every quarter': everyQuarter(page),
  }).filter(([, paragraphs]) => paragraphs.length > 0)
  return [
    `# Disaster recovery runbook: ${text(page.settings.name ?? '')}`,
    `Written on ${formatDay(page.writtenAt)}${page.isSimulator ? ' for the SIMULATOR' : ''}. Paste one block at a time into Bash. lockstep shows its plan, and asks before it changes anything. \`echo $?\` then shows its exit code.`,
    bullets(
      `Work on this host, in the folder of \`lockstep.yaml\`: ${BLANK}`,
      `Sign in to AWS like this: ${BLANK}`,
      roles.length === 0
        ? 'The commands assume no role, so sign in with the one under "Have this ready".'
        : `lockstep then assumes ${formatList(roles.map(code))}. The \`aws cloudhsmv2\` commands don't: they need your own credentials for the cluster's account.`,
    ),
    page.lost.length > 0 &&
      `**On that day, the family had failed over without ${formatList(page.lost)}.** Print this page again after the failback.`,
    ...gapsIn(page).map((gap) => `**Warning:** ${text(gap)}`),
    sections.map(([title], index) => `${index + 1}. ${title}`).join('\n'),
    ...sections.flatMap(([title, paragraphs], index) => [
      `## ${index + 1}. ${title}`,
      ...paragraphs,
    ]),
  ]
    .filter((paragraph) => paragraph !== false)
    .join('\n\n')
}

/** What would fail in an outage, and what the page couldn't find out. */
export const gapsIn = (page: Page): readonly string[] => {
  const { secrets, clusters, lost, approvals } = page
  return [
    gapInRoles(page),
    gapInNotifications(page),
    ...secrets.flatMap(({ name, home, missingIn, unknownIn }) => [
      missingIn.includes(home) && `found no secret ${name} in ${home}.`,
      missingIn.length > 0 &&
        !missingIn.includes(home) &&
        `the secret ${name} has no replica in ${formatList(missingIn)}. If ${home} is lost, it can't be read there. Add one with "aws secretsmanager replicate-secret-to-regions".`,
      unknownIn.length > 0 && `couldn't read the secret ${name} in ${formatList(unknownIn)}.`,
    ]),
    ...clusters
      .filter(({ zones, region }) => zones.length === 0 && !lost.includes(region))
      .map(({ clusterId, region }) => `AWS didn't list ${clusterId} (${region}).`),
    approvals === null &&
      'the page has no steps for a quorum, since no rotation could be planned. "lockstep rotate plan" says why.',
  ].filter((gap) => gap !== false)
}

const gapInRoles = (page: Page): string | false => {
  const { line, secrets } = page
  if (rolesOf(page).length === 0) return false
  return (
    secrets.some(({ setting }) => setting !== 'admin-password') &&
    !['role-name', 'role-arn', 'accounts'].some((flag) => hasFlag(line, flag)) &&
    "the commands assume the family's usual role, which may be unable to promote a replica. Write the page with your role for people, such as --role-name lockstep-dr."
  )
}

const gapInNotifications = ({ settings, clusters }: Page): string | false => {
  const { notify = [] } = settings
  const home = clusters[0]?.region
  return (
    notifiesOnlyIn(notify, home) &&
    `notifications go only to ${home}. If it's lost, you get none. Add a receiver elsewhere to "notify".`
  )
}

const failOver = (page: Page): Paragraphs => {
  const { settings, clusters } = page
  const regions = regionsUsedBy(settings).filter((region) =>
    clusters.some((one) => one.region !== region),
  )
  if (regions.length === 0)
    return ['All clusters are in one Region, so there is none to fail over to.']
  const ifCold = clusters.some(({ isCold }) => isCold)
    ? 'A cold one is normal: start it only if you need it. For any other'
    : 'For the others'
  return [
    `This makes the other Regions work without the lost one. If you aren't sure which is lost, ${code(checkCommand(page))} names what doesn't answer. Don't wait for its end: press Ctrl-C.`,
    "If you still can, stop the lost Region's applications and scheduled jobs. Then run **one** of these.",
    ...regions.flatMap((lost) => [`If ${lost} is lost:`, lockstep(page, 'dr failover', { lost })]),
    `**As soon as it says that a Region is ready, or that you can use it, send your traffic there** if its applications run: lockstep moves none. If the outage has interrupted a rotation, it may then wait some minutes for late commands, and verify again. Leave it running.`,
    Boolean(settings.afterChange) &&
      "**During that wait, applications that your hook has stopped stay stopped.** If they can't wait, start them by hand. The risk: if a late command does arrive, their logins fail until the wait is over.",
    table(
      ['Exit code', 'Meaning', 'What to do'],
      [
        ['0', 'The other Regions are ready', 'Use them'],
        [
          '6',
          'Done, but not every Region is ready',
          `Use those that are. ${ifCold}, run the command that it prints`,
        ],
        ['4', 'It has stopped halfway', 'Fix what it names, and run it again, on any host'],
        ['2, 3', 'Nothing has changed', 'Fix what it names, and run it again'],
      ],
    ),
    `Leave \`lockstep.yaml\` as it is. Until you fail back, every command leaves the lost Region out, \`check\` and rotations exit with 6, and no schedule rotates.${regions.length > 2 ? ' If two Regions are lost, give `--lost` twice.' : ''}`,
  ]
}

const failBack = (page: Page): Paragraphs => [
  "Wait until every Region answers. If another one is lost by then, add `--lost` with its name. **Keep the returning Region's applications stopped**: an outdated password would lock the user.",
  lockstep(page, 'dr failback'),
  page.settings.store?.kind === 'secretsmanager' &&
    'It can take several minutes. Meanwhile, applications in the other Regions may be unable to read the secret, so choose a quiet hour, and restart none.',
  `After exit code 0, ${page.settings.afterChange ? 'your `after-change` hook has run for that Region. Start its jobs' : "start that Region's applications and jobs"}. With 6, the failback is done too, but fix what it names. After any other, do what it prints, and run it again.`,
  `If the failover has rolled a rotation back, no schedule rotates until you have. Run ${code(formatCommand(page.line, 'rotate start'))} later, at an hour when every Region can take a rotation.`,
  ...compareKeys(
    page,
    '**Before you send traffic back:** that Region lacks the keys that were made during the outage.',
  ),
  ...goCold(page),
]

const leak = (page: Page): Paragraphs => {
  const { alternate, beforeChange, store, users = [] } = page.settings
  const rotate = lockstep(page, 'rotate start', { 'new-password': 'generate' })
  const owners = alternate || users.length === 1 ? [null] : users
  const fileOf = (user: (typeof owners)[number]) => `${user?.name ?? 'app'}-password`
  const copy =
    store?.kind === 'secretsmanager'
      ? []
      : [
          'Copy the new password into a file:',
          ...owners.map((user) =>
            lockstep(page, 'store get', {
              ...(user && { user: userKey(user) }),
              to: `file:${fileOf(user)}`,
              force: true,
            }),
          ),
          'Give it to your applications, and then delete it:',
          shell(`rm ${owners.map(fileOf).map(shellWord).join(' ')}`),
        ]
  const steps = alternate
    ? [
        'It takes **two rotations**. The first only moves the applications to the other user, and the leaked password still works:',
        rotate,
        ...copy,
        'Restart every application, so that it uses the other user. Then replace the leaked password:',
        rotate,
      ]
    : [
        beforeChange
          ? 'Rotate. Your hooks stop and start the applications:'
          : 'Stop the applications, rotate, and start them again:',
        rotate,
      ]
  return [
    '**No rotation ends a session that is open**, and it pauses while the user is logged in. So first cut the intruder off, in each Region:',
    // Sources: AWS CloudHSM User Guide (understand-audit-logs, configure-sg), Amazon VPC User Guide
    // (flow-logs-limitations, vpc-network-acls), Amazon EC2 User Guide
    // (security-group-connection-tracking), AWS Secrets Manager User Guide (cloudtrail_log_entries).
    bullets(
      '**When:** the CloudWatch log group `/aws/cloudhsm/CLUSTER_ID` has each `CN_LOGIN`, with its user and time.',
      "**From where:** if VPC Flow Logs were on, read `srcaddr` for the HSMs' network interfaces, where `dstport` is 2223-2225. They can lack records, so also go through the hosts that the cluster's security group lets in.",
      "**Stop that host**, or deny it in the network ACL of the HSMs' subnets, with a lower number than the rule that allows it, and for IPv6 too. An ACL doesn't stop a host in the same subnet, and a change to a security group keeps open connections.",
      store?.kind === 'secretsmanager' &&
        '**If it can read the secret**, revoke that, or it gets the new password too. CloudTrail has each `GetSecretValue`, in the Region of the copy that was read.',
    ),
    "If you find no host, rotate anyway. If an admin's password has leaked, first rotate the admins, and look for `CN_CREATE_USER` in that log. Delete the intruder's users with AWS's utility, on each cluster.",
    ...steps,
    ...copy,
    bullets(
      `If it pauses, run ${code(formatCommand(page.line, 'rotate resume'))}. Don't roll back, since that restores the leaked password.`,
      'Backups still have the leaked password. So does a cold or lost cluster, until you repair it. A cold one can wait until you start it, since it has no HSM to log in to.',
    ),
  ]
}

const rotateAdmins = (page: Page): Paragraphs =>
  page.settings.adminStore === undefined
    ? [
        `This family isn't set up for it. In \`lockstep.yaml\`, add \`second-admin: admin2\`, and an \`admin-store\` that applications can't read, written like \`store\`. Then run ${code(formatCommand(page.line, 'rotate admin'))}, and print this page again.`,
      ]
    : [
        `The two admins change each other's password, and applications keep running. **It creates the admin ${page.settings.secondAdmin?.name} where that is missing.** It's refused while a Region is lost. If it stops, run it again. \`admin-store\` also keeps the earlier passwords, which backups and cold clusters need.`,
        lockstep(page, 'rotate admin'),
      ]

const haveReady = (page: Page): Paragraphs => {
  const { clusters, secrets, settings, utility, line } = page
  const stores = [settings.store, settings.adminStore]
  const policy = formatCommand(line, 'doctor', { 'print-policy': true, dr: true })
  return [
    bullets(
      `A host **outside ${clusters[0]?.region}** that reaches the HSMs of every Region.`,
      `On it: lockstep, \`lockstep.yaml\` and what that names, \`customerCA.crt\`, ${code(utility === 'cmu' ? 'cloudhsm_mgmt_util' : utility)}, \`aws\` and \`jq\`.`,
      `A role for people, such as \`lockstep-dr\`, with the policy of ${code(policy)}, and a way to sign in that needs no single Region. Write this page with its ${code(rolesOf(page).length > 0 && !hasFlag(line, 'role-arn') ? '--role-name' : '--role-arn')}, and lockstep assumes it.`,
      "For the `aws cloudhsmv2` commands, the permission to create clusters, and to create and delete HSMs, which that policy doesn't give.",
      settings.store?.kind === 'secretsmanager' &&
        'Applications that read the secret in their own Region.',
      ...stores.map(
        (store) =>
          store?.kind === 'file' &&
          `The latest ${code(store.path)}, and its passphrase or key. Copy it after each rotation: **an outdated copy makes a failover set an old password.**`,
      ),
      stores.some((store) => store?.kind === 'command') &&
        'A store command that works without any one Region.',
      !secrets.some(({ setting }) => setting !== 'store') && "The admin's password.",
      Boolean(page.approvals) &&
        `${page.approvals} approvers with their keys, also for a failover.`,
    ),
    'Run this once on that host, as the user who will fail over:',
    lockstep(page, 'doctor'),
    table(
      ['Region', 'Cluster', 'Kind', 'Zones'],
      clusters.map(({ region, clusterId, isCold, zones }, index) => {
        const kind = isCold ? 'cold' : 'destination'
        return [region, clusterId, index === 0 ? 'source' : kind, zones.join(', ') || 'not seen']
      }),
    ),
    secrets.length > 0 &&
      table(
        ['Setting', "Secret (a replica's ARN has its own Region)"],
        secrets.map(({ setting, arn, name, home }) => [
          setting,
          arn === null ? name : arnIn(home, arn),
        ]),
      ),
  ]
}

const everyQuarter = (page: Page): Paragraphs => [
  'Use the host and the sign-in at the top of this page, so that you test them too. Check the family. It changes nothing, and must say "is ready". Each finding has its next command.',
  lockstep(page, 'check', {
    'admin-login': true,
    keys: page.utility === 'cloudhsm-cli',
    out: 'readiness.html',
  }),
  'Keep `readiness.html` as evidence.',
  page.clusters.some(({ isCold }) => isCold) &&
    "The check can't see a cold cluster's keys, so **read the date of its backup**. If you have made keys since, start it, copy them, and go cold again: once their Region is lost, you can't.",
  'Print this page again, as after every change of `lockstep.yaml`, and fill in its top:',
  lockstep(page, 'dr runbook', { out: 'runbook.md' }),
]

import { shellWord } from '../../../common/text.js'
import type { RunbookCluster } from '../../../family/recovery/runbook.js'
import { formatFlags } from '../../catalog/command-words.js'
import {
  atChosen,
  chooseCluster,
  compareKeys,
  describeCluster,
  lockstep,
  type Page,
  type Paragraphs,
  shell,
} from './page.js'

const HSMS_TAKE =
  'Each takes five minutes or more. **Paste it once:** every call adds an HSM. If one fails, repeat it with only that zone after `in`.'

const atCluster = ({ region, profile, roleArn }: RunbookCluster): string =>
  formatFlags({ region, profile: roleArn === null ? profile : null })

const waitForHsms = (describe: string): readonly string[] => [
  `  while ${describe} \\`,
  `    --query 'Clusters[0].Hsms[].State' --output text | grep IN_PROGRESS; do sleep 15; done`,
]

/** The second HSM waits for the first, as in AWS's own template. Without zones, it asks AWS. */
const createHsms = (at: string, clusterId: string, zones: readonly string[] = []): string => {
  const describe = describeCluster(at, clusterId)
  const [first, second = first] = zones.map(shellWord)
  const loop =
    first === undefined
      ? [
          `for ZONE in $(${describe} \\`,
          `    --query 'keys(Clusters[0].SubnetMapping) | [@[0], @[-1]]' --output text); do`,
        ]
      : [`for ZONE in ${first} ${second}; do`]
  return shell(
    ...loop,
    `  aws cloudhsmv2 create-hsm ${at} --cluster-id ${clusterId} \\`,
    '    --availability-zone "$ZONE" --query Hsm.HsmId --output text || break',
    ...waitForHsms(describe),
    'done',
  )
}

/** How to start each cold cluster. It's empty if the family has none. */
export const coldStart = (page: Page): Paragraphs => {
  const cold = page.clusters.filter(({ isCold }) => isCold)
  if (cold.length === 0) return []
  return [
    'It starts with the passwords of its last backup. **Keep its applications stopped until it is repaired**, or they lock the user.',
    ...cold.flatMap((cluster) => [
      `This creates two HSMs in ${cluster.region}. ${HSMS_TAKE}`,
      createHsms(atCluster(cluster), cluster.clusterId, cluster.zones),
    ]),
    '**If a Region is lost, now run its line under "Fail over" again.** Otherwise:',
    lockstep(page, 'repair'),
    ...compareKeys(page, 'It lacks the keys that are newer than that backup.'),
    'Then give the applications there the addresses of the new HSMs, and start them. When you no longer need it, see "Go cold again" under "Fail back".',
  ]
}

/** How to delete the HSMs of each cold cluster. It's empty if the family has none. */
export const goCold = (page: Page): Paragraphs => {
  const cold = page.clusters.filter(({ isCold }) => isCold)
  if (cold.length === 0) return []
  return [
    '### Go cold again',
    'If you have started a cold cluster, stop its applications. **Continue only if the check above, with `--keys`, says "is ready".** AWS makes a backup when it deletes an HSM. Keep that, the cluster, and its line in `lockstep.yaml`. Afterward, that check must call it cold, with a new backup.',
    ...cold.map((cluster) => {
      const { clusterId, region } = cluster
      const describe = describeCluster(atCluster(cluster), clusterId)
      return shell(
        `read -rp 'Delete all HSMs of ${clusterId} (${region})? (y/n) ' && [ "$REPLY" = y ] &&`,
        `for HSM in $(${describe} \\`,
        `    --query 'Clusters[0].Hsms[?!starts_with(State, \`"DELETE"\`)].HsmId' --output text); do`,
        `  aws cloudhsmv2 delete-hsm ${atCluster(cluster)} --cluster-id ${clusterId} --hsm-id "$HSM" || break`,
        ...waitForHsms(describe),
        'done',
      )
    }),
  ]
}

/** How to make a new cluster from a backup, and take it into the family. */
export const restore = (page: Page): Paragraphs => {
  const at = atChosen(page)
  const { adminStore, lock } = page.settings
  const clusterIds = page.clusters.map(({ clusterId }) => clusterId)
  return [
    'This makes a new cluster, with the Region, subnets and HSM type of one that AWS still lists. Choose that one by its number:',
    chooseCluster(page),
    'Choose a backup. **It has only the keys and users of its date.** Take the newest, or, if keys were deleted, the last one before that. If none will do, bring one from another Region with `aws cloudhsmv2 copy-backup-to-region`.',
    shell(
      `BACKUP=; select CHOICE in $(aws cloudhsmv2 describe-backups ${at} --filters states=READY --output json |`,
      `  jq -r '.Backups[] | [(.CreateTimestamp | todate? // .), .SourceCluster // .ClusterId, .BackupId] | join("/")' |`,
      `  grep -E '${clusterIds.join('|')}' | sort)`,
      `do BACKUP=\${CHOICE##*/}; [ "$CHOICE" ] && break; done`,
    ),
    'Create the cluster, once:',
    shell(
      `${describeCluster(at, '"$CLUSTER"')} --output json |`,
      `  jq '.Clusters[0] | {HsmType, Mode, NetworkType, SubnetIds: [.SubnetMapping[]]}`,
      `    | del(.[] | nulls)' > cluster.json`,
      `RESTORED=$(aws cloudhsmv2 create-cluster ${at} --source-backup-id "\${BACKUP:?}" \\`,
      '  --cli-input-json file://cluster.json --query Cluster.ClusterId --output text) &&',
      `while ${describeCluster(at, '"$RESTORED"')} \\`,
      `  --query 'Clusters[0].State' --output text | grep IN_PROGRESS; do sleep 15; done`,
    ),
    `Create two HSMs. ${HSMS_TAKE}`,
    createHsms(at, '"$RESTORED"'),
    'The new cluster has a new security group, without your rules. Let this host, the scheduled jobs and the applications in on TCP 2223-2225, as in "Open the network" of `docs/production.md`. This prints the group:',
    shell(
      `${describeCluster(at, '"$RESTORED"')} \\`,
      `  --query 'Clusters[0].SecurityGroup' --output text`,
    ),
    'In `lockstep.yaml`, on every host, add what this prints to the list `destination`, or put it in the place of a cluster that you have deleted, even the `source`:',
    shell('echo "$REGION/$RESTORED"'),
    lock !== undefined &&
      "Add its ID to your roles' policies too: they name each cluster for the lock table.",
    'The cluster has the passwords of its backup. If you have hooks, a repair runs them for its whole Region, also for applications on another cluster. **Repair it before applications log in:**',
    lockstep(page, 'repair'),
    adminStore === undefined
      ? 'If it rejects the admin, add `--admin-password "$RESTORED=prompt" --retry`, and enter the password of the day of the backup.'
      : "If it rejects the admin, the backup may be from before a rotation of the admins. Run the `store get` and the `repair` that it prints, and then delete the file with that day's password:",
    adminStore !== undefined && shell('rm -f "admin-password-$RESTORED"'),
    ...compareKeys(page, 'The new cluster lacks the keys that are newer than its backup.'),
    'Then give the applications the addresses of the new HSMs, and print this page again.',
  ]
}

import { shellWord } from '../../../common/text.js'
import { formatFlags } from '../../catalog/command-words.js'
import {
  atChosen,
  chooseCluster,
  describeCluster,
  lockstep,
  type Page,
  type Paragraphs,
  shell,
} from './page.js'

const HSMS_TAKE = 'Each takes five minutes or more. **Paste it once:** every call adds an HSM.'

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
    `  while ${describe} \\`,
    `    --query 'Clusters[0].Hsms[].State' --output text | grep IN_PROGRESS; do sleep 15; done`,
    'done',
  )
}

/** How to start each cold cluster. It's empty if the family has none. */
export const coldStart = (page: Page): Paragraphs => {
  const cold = page.clusters.filter(({ isCold }) => isCold)
  if (cold.length === 0) return []
  return [
    'It starts with the passwords and keys of its last backup. **Keep its applications stopped until it is repaired**, or they lock the user.',
    ...cold.flatMap(({ clusterId, region, profile, roleArn, zones }) => [
      `This creates two HSMs in ${region}. ${HSMS_TAKE}`,
      createHsms(
        formatFlags({ region, profile: roleArn === null ? profile : null }),
        clusterId,
        zones,
      ),
    ]),
    'If a Region is lost, now run its line under "Fail over" again. Otherwise:',
    lockstep(page, 'repair'),
    'Then give the applications there the addresses of the new HSMs, and start them.',
  ]
}

/** How to make a new cluster from a backup, and take it into the family. */
export const restore = (page: Page): Paragraphs => {
  const at = atChosen(page)
  return [
    'This makes a new cluster, with the subnets and the HSM type of one that AWS still lists. Choose that **one**:',
    ...chooseCluster(page),
    "List the family's backups in that Region. This takes the newest; for another, set `BACKUP` to its ID afterward.",
    shell(
      `aws cloudhsmv2 describe-backups ${at} --output json \\`,
      `  --filters states=READY,clusterIds=${page.clusters.map(({ clusterId }) => clusterId).join(',')} |`,
      `  jq -r '.Backups[] | [(.CreateTimestamp | todate? // .), .ClusterId, .BackupId] | @tsv' | sort | tee backups.txt`,
      'BACKUP=$(tail -n 1 backups.txt | cut -f 3)',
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
    "Let this host and the applications into the new cluster's security group. In `lockstep.yaml`, on every host, add what this prints to the list `destination`, and remove a cluster that you have deleted:",
    shell('echo "$REGION/$RESTORED"'),
    'The cluster has the passwords of its backup. **Repair it before applications log in:**',
    lockstep(page, 'repair'),
    page.settings.adminStore === undefined
      ? 'If it refuses the admin, add `--admin-password "$RESTORED=prompt" --retry`, and enter the password of the day of the backup.'
      : "If it refuses the admin, run the first two commands that it prints. They use the admin's password of the day of the backup.",
    page.utility === 'cloudhsm-cli' &&
      'Keys that are newer than the backup are missing. The check under "Every quarter" names them.',
  ]
}

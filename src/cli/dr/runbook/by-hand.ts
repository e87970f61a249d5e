import { CLI_DEFAULTS, CLI_PORT } from '../../../client-config/cloudhsm-cli.js'
import { CMU_DEFAULTS } from '../../../client-config/cmu.js'
import { type HsmUserRef, userKey } from '../../../common/hsm-user.js'
import { shellWord } from '../../../common/text.js'
import type { RunbookSecret } from '../../../family/recovery/runbook.js'
import { approvalFile } from '../../../hsm/cmu/tokens.js'
import { code, codeBlock, text } from '../../../report/markdown-text.js'
import {
  atChosen,
  chooseCluster,
  describeCluster,
  lockstep,
  type Page,
  type Paragraphs,
  shell,
} from './page.js'

// The utilities' commands are those of the AWS CloudHSM User Guide, in its references for CloudHSM
// CLI and for CMU.

/** How to promote a replica and set a password with only AWS's programs. */
export const byHand = (page: Page): Paragraphs => {
  const secrets = page.secrets.filter(({ setting }) => setting === 'store')
  return [
    "Applications that work keep working without lockstep. Do this only if a password must be set today. Stop the applications and lockstep's scheduled jobs first. If a command fails, stop there: about five failed logins lock a user or an admin.",
    'Go through these steps for **each running cluster that you can reach**, in this order, with the same password. Choose **one** at a time:',
    ...chooseCluster(page),
    '### Save the password',
    'Choose 8 to 32 letters and digits. Keep the old password too: to roll back, repeat the steps with it.',
    ...(secrets.length === 0
      ? ['Save the new one where your applications get it.']
      : secrets.flatMap((secret) => saveIn(page, secret))),
    '### Set it on the HSMs',
    ...fetchAdminPassword(page),
    ...setPassword(page),
    'After the last cluster, start the applications in those Regions.',
    '### When lockstep is back',
    ...(secrets.length === 0
      ? [
          'The store lacks your password, so **a failover or a repair would set the old one again**. Rotate first, and enter yours as the current one. If a Region is lost, add `--skip` with that Region, and fail over afterward.',
          lockstep(page, 'rotate start', {
            'current-password': 'prompt',
            'new-password': 'generate',
          }),
        ]
      : [
          'If a Region was lost, run its line under "Fail over", even if it\'s back by now, and later fail back. lockstep keeps your password if every running cluster accepts it. If none was lost:',
          lockstep(page, 'repair'),
        ]),
  ]
}

/** The lines of a call to a secret's copy, by default in the chosen Region. */
const call = (
  page: Page,
  action: string,
  secret: RunbookSecret,
  rest = '',
  region = '"$REGION"',
): readonly string[] => {
  const { arn, name, profile } = secret
  const id = arn?.split(':').map(shellWord).with(3, region).join(':') ?? shellWord(name)
  const [source] = page.clusters
  const isBehindRole = Boolean(source?.roleArn) && profile === source?.profile
  const as = profile === null || isBehindRole ? '' : ` --profile ${shellWord(profile)}`
  return [`aws secretsmanager ${action} --region ${region}${as} \\`, `  --secret-id ${id}${rest}`]
}

const GET = 'get-secret-value --query SecretString --output text'

/** As in a rotation, a PIN follows the password, and other keys stay. */
const REPLACE_PASSWORD = [
  `PASSWORD=\${PASSWORD:?} jq -c '(.username // .HSM_USER) as $user | (.password // .HSM_PASSWORD) as $old`,
  '  | del(.lockstep) | (.. | strings | select(. == $old)) = env.PASSWORD',
  `  | (.. | select(. == $user + ":" + $old)) = $user + ":" + env.PASSWORD' |`,
]

const saveIn = (page: Page, secret: RunbookSecret): Paragraphs => [
  `**Only if ${secret.home} is lost**, promote this Region's replica of ${code(secret.name)}. If AWS says that it isn't a replica, continue.`,
  shell(...call(page, 'stop-replication-to-replica', secret)),
  'Enter the new password:',
  shell("read -rsp 'New password: ' PASSWORD"),
  `Write it, only once in each Region. The old one becomes AWSPREVIOUS. If ${secret.home} isn't lost, do this only there: its replicas follow.`,
  shell(
    ...call(page, GET, secret, ' |'),
    ...REPLACE_PASSWORD,
    ...call(page, 'put-secret-value --secret-string file:///dev/stdin', secret, ' &&'),
    'unset PASSWORD',
  ),
  ...(page.settings.alternate
    ? [
        'Below, change only the user in use:',
        shell(...call(page, GET, secret, ' |'), "jq -r '.username // .HSM_USER'"),
      ]
    : []),
]

const fetchAdminPassword = (page: Page): Paragraphs => {
  const { adminStore, adminPasswords = [], admins = [] } = page.settings
  const into = (filter: string) => `(umask 077; ${filter} > admin-password)`
  const from = (setting: RunbookSecret['setting'], filter: string) => {
    const secret = page.secrets.find((other) => other.setting === setting)
    if (secret === undefined) return false
    const region = secret.missingIn.length > 0 ? secret.home : undefined
    return shell(...call(page, GET, secret, ' |', region), into(filter))
  }
  const form = adminPasswords.length === 1 ? adminPasswords[0]?.value : undefined
  const configured =
    form?.kind === 'secretsmanager' &&
    from(
      'admin-password',
      form.key === null ? 'cat' : `jq -er ${shellWord(`.[${JSON.stringify(form.key)}]`)}`,
    )
  const copy =
    "Copy the admin's password into the file `admin-password`, and delete that when you're done:"
  if (adminStore === undefined) return [configured && copy, configured]

  const path = code(`.users["CO:${admins[0]?.value.name}"].current.password`)
  const stored = from('admin-store', 'jq -er .password')
  const where =
    adminStore.kind === 'file'
      ? code(`age --decrypt ${shellWord(adminStore.path)}`)
      : 'the command of `admin-store`, with `LOCKSTEP_STORE_ACTION=read`,'
  return [
    stored ? copy : `The admin's password is ${path} in what ${where} prints.`,
    stored,
    configured && 'If the admins were never rotated, it has none. Then use:',
    configured,
    "A cluster that was cold when the admins were rotated, and wasn't repaired since, has an earlier password.",
  ]
}

const ADDRESSES = '.Clusters[0].Hsms[] | .EniIp // .EniIpV6'

/** An object for jq, over lines that fit on paper. */
const jqLines = (value: unknown): readonly string[] => {
  const flat = JSON.stringify(value)
    .replace(/"(\w+)":/g, '$1: ')
    .replaceAll(',', ', ')
  return (flat.match(/\S.{0,88}(,|$)/g) ?? []).map((line) => `    ${line}`)
}

const CLI_CONFIG = [
  `  jq '{clusters: [{type: "${CLI_DEFAULTS.type}", cluster: {hsm_ca_file: "${CLI_DEFAULTS.hsmCaFile}",`,
  `    servers: [${ADDRESSES}`,
  `      | {hostname: ., port: ${CLI_PORT}, enable: true}]}}], logging:`,
  ...jqLines(CLI_DEFAULTS.logging),
]

const CMU_CONFIG = [
  `  jq '{servers: [${ADDRESSES} |`,
  ...jqLines(CMU_DEFAULTS.servers[0]),
  '    + {hostname: ., name: .}], scard:',
  ...jqLines(CMU_DEFAULTS.scard),
]

const setPassword = (page: Page): Paragraphs => {
  const { admins = [], users = [], adminMfa } = page.settings
  const isCmu = page.utility === 'cmu'
  const admin = (admins.find(({ cluster }) => cluster === null) ?? admins[0])?.value.name ?? 'admin'
  const others = admins.filter(({ value }) => value.name !== admin)
  return [
    'Write a client config for the cluster, and connect:',
    shell(
      `${describeCluster(atChosen(page), '"$CLUSTER"')} --output json |`,
      ...(isCmu ? CMU_CONFIG : CLI_CONFIG),
      `  }' > by-hand.cfg &&`,
      `PATH=$PATH:/opt/cloudhsm/bin ${isCmu ? 'cloudhsm_mgmt_util' : 'cloudhsm-cli interactive --config'} by-hand.cfg`,
    ),
    ...others.map(
      ({ cluster, value }) => `On ${cluster?.clusterId}, the admin is ${code(value.name)}.`,
    ),
    (adminMfa !== undefined || page.usersWithMfa.length > 0) &&
      `With MFA, add ${code(isCmu ? '-2fa mfa.json' : 'mfa-token-sign --token mfa.json')} to the login, and sign that file.`,
    ...approvalSteps(page),
    ...users.flatMap((user) => [
      `For ${text(user.name)}, type one line at a time. The first asks for the admin's password, and the others for the new one:`,
      codeBlock((isCmu ? cmuLines : cliLines)(page, admin, user), 'text'),
    ]),
    isCmu
      ? 'The second login must succeed on every server. Then type `quit`.'
      : '`cluster hsm-info` must list as many HSMs as `by-hand.cfg`, or the change may have missed one. Then type `quit`.',
  ]
}

const cliLines = ({ approvals, usersWithMfa }: Page, admin: string, user: HsmUserRef) => {
  const flags = `--username ${user.name} --role ${user.type === 'CU' ? 'crypto-user' : 'admin'}`
  const verb = usersWithMfa.includes(userKey(user))
    ? 'change-mfa token-sign --token mfa.json'
    : 'change-password'
  return [
    `login --username ${admin} --role admin`,
    ...(approvals ? ['quorum token-sign generate --service user --token token.json'] : []),
    `user ${verb} ${flags}${approvals ? ' --approval token.json' : ''}`,
    'logout',
    `login ${flags}`,
    'cluster hsm-info',
    'logout',
  ]
}

const cmuLines = ({ approvals, usersWithMfa }: Page, admin: string, user: HsmUserRef) => [
  `loginHSM CO ${admin} -hpswd`,
  ...(approvals ? [`getToken 3 ${admin} token`, 'approveToken approval.txt'] : []),
  `changePswd ${user.type} ${user.name} -hpswd${usersWithMfa.includes(userKey(user)) ? ' -2fa mfa.json' : ''}`,
  'logoutHSM',
  `loginHSM ${user.type} ${user.name} -hpswd`,
  'logoutHSM',
]

const approvalSteps = ({ approvals, utility }: Page): Paragraphs => {
  if (!approvals) return []
  const intro = `Each change needs its own token, with ${approvals} approvals. A token expires after about ten minutes, or when you log out. Each approver sets \`NAME\`, and signs it:`
  if (utility === 'cloudhsm-cli') {
    return [
      intro,
      shell(
        'jq -r .token token.json | openssl base64 -d |',
        '  openssl pkeyutl -sign -inkey "$NAME.key" -pkeyopt digest:sha256 | openssl base64 -A',
      ),
      'Before the change, add each signature to the list `signatures` in `token.json`:',
      codeBlock(['{"username": "NAME", "role": "admin", "signature": "SIGNATURE"}'], 'json'),
    ]
  }
  const approvers = Array.from({ length: approvals }, (_, at) => ({
    name: `NAME${at + 1}`,
    file: `NAME${at + 1}.sig`,
  }))
  return [
    intro,
    shell('openssl dgst -sha256 -sign "$NAME.key" -out "$NAME.sig" token'),
    'Before `approveToken`, write `approval.txt` with their names:',
    codeBlock(approvalFile('token', approvers).trim().split('\n')),
  ]
}

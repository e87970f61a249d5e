import { DEFAULT_CA_FILE } from '../../../client-config/certificates.js'
import { CLI_DEFAULTS, CLI_PORT } from '../../../client-config/cloudhsm-cli.js'
import { CMU_DEFAULTS } from '../../../client-config/cmu.js'
import { PORTS } from '../../../client-config/config-file.js'
import { type HsmUserRef, userKey } from '../../../common/hsm-user.js'
import { shellWord } from '../../../common/text.js'
import type { RunbookSecret } from '../../../family/recovery/runbook.js'
import { approvalFile } from '../../../hsm/cmu/tokens.js'
import { code, codeBlock, text } from '../../../report/markdown-text.js'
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

// The utilities' commands are those of the AWS CloudHSM User Guide, in its references for CloudHSM
// CLI and for CMU.

/** How to promote a replica and set a password with only AWS's programs. */
export const byHand = (page: Page): Paragraphs => {
  const secrets = page.secrets.filter(({ setting }) => setting === 'store')
  return [
    "Applications that work keep working without lockstep. Do this only if a password must be set today. Stop the applications and lockstep's scheduled jobs first. If a command fails, stop there: about five failed logins lock a user or an admin.",
    ...assumeRole(page),
    "### Get the admin's password",
    ...showAdminPassword(page),
    '### Save the new password',
    '**First make sure that the admin can log in:** connect as in the next step, type only the line that logs the admin in, and quit. Then choose 8 to 32 letters and digits. To roll back, repeat the steps from here with the old password.',
    ...(secrets.length === 0
      ? ['Save the new one where your applications get it, and keep the old one.']
      : secrets.flatMap((secret) => saveIn(page, secret))),
    '### Set it on the HSMs',
    'Repeat this step for **each running cluster that you can reach**. Choose one:',
    chooseCluster(page),
    ...setPassword(page),
    "After the last cluster, start the applications in those Regions, and close this terminal. If it showed the admin's password and is recorded, rotate the admins soon.",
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
          'If a Region was lost, run its line under "Fail over", even if it\'s back by now, and later fail back. lockstep warns that another tool has changed the secret, and keeps your password if every running cluster accepts it. If none was lost:',
          lockstep(page, 'repair'),
        ]),
    'Then start the scheduled jobs again.',
  ]
}

/** A secret's policy may admit only the role. The subshell keeps its keys from later commands. */
const assumeRole = ({ secrets }: Page): Paragraphs => {
  const identity = secrets.find(({ identity }) => identity.roleArn)?.identity
  if (identity === undefined) return []
  const { roleArn, externalId, profile } = identity
  const keys = 'AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN'
  return [
    'The blocks below reach the secrets through your role, with this function:',
    shell(
      'with_role() (',
      '  KEYS=$(AWS_STS_REGIONAL_ENDPOINTS=regional aws sts assume-role --region "$REGION" \\',
      `    ${formatFlags({ 'role-arn': roleArn, 'external-id': externalId, profile })} --role-session-name by-hand \\`,
      "    --query 'Credentials.[AccessKeyId, SecretAccessKey, SessionToken]' --output text) &&",
      `  set -a && read -r ${keys} <<< "$KEYS" && "$@"`,
      ')',
    ),
  ]
}

/** The lines of a call to a secret's copy, by default in the chosen Region. */
const call = (
  action: string,
  { arn, name, identity }: RunbookSecret,
  rest = '',
  region = '"$REGION"',
): readonly string[] => {
  const { profile, roleArn } = identity
  const id = arn?.split(':').map(shellWord).with(3, region).join(':') ?? shellWord(name)
  const aws = roleArn ? 'with_role aws' : 'aws'
  const as = profile === null || roleArn ? '' : ` --profile ${shellWord(profile)}`
  return [
    `${aws} secretsmanager ${action} --region ${region}${as} \\`,
    `  --secret-id ${id}${rest}`,
  ]
}

const GET = 'get-secret-value --query SecretString --output text'

/** As in a rotation, a PIN follows the password, and other keys stay. */
const REPLACE_PASSWORD = [
  `PASSWORD=$PASSWORD jq -c '(.username // .HSM_USER) as $user | (.password // .HSM_PASSWORD) as $old`,
  '  | del(.lockstep) | (.. | strings | select(. == $old)) = env.PASSWORD',
  `  | (.. | select(. == $user + ":" + $old)) = $user + ":" + env.PASSWORD' |`,
]

const inEachRegion = (...lines: readonly string[]): readonly string[] => [
  `for REGION in \${REGIONS:?}; do`,
  ...lines.map((line) => `  ${line}`),
  'done',
]

const saveIn = (page: Page, secret: RunbookSecret): Paragraphs => {
  const { home, name, missingIn } = secret
  const replicas = [...new Set(page.clusters.map(({ region }) => region))].filter(
    (region) => region !== home && !missingIn.includes(region),
  )
  return [
    `Normally, you write ${code(name)} only in ${home}:`,
    shell(`REGIONS=${home}`),
    ...(replicas.length === 0
      ? []
      : [
          `**Only if ${home} is lost**, or you have yet to fail back to it, promote the replicas instead. If AWS says that one isn't a replica, continue.`,
          shell(
            `REGIONS=${shellWord(replicas.join(' '))}`,
            ...inEachRegion(...call('stop-replication-to-replica', secret)),
          ),
        ]),
    'Enter the password twice. This must say "Saved" for each of those Regions. `get-secret-value --version-stage AWSPREVIOUS` then has the old one.',
    shell(
      "read -rsp 'New password: ' PASSWORD && echo && read -rsp 'Confirm password: ' AGAIN && echo &&",
      `if [[ $PASSWORD != "$AGAIN" ]]; then echo 'Not saved: they differ'`,
      `elif ! [[ $PASSWORD =~ ^[^:[:space:]]{8,32}$ ]]; then echo 'Not saved: use 8 to 32 letters and digits'; else`,
      ...inEachRegion(
        ...call(GET, secret, ' |'),
        ...REPLACE_PASSWORD,
        ...call('put-secret-value --secret-string file:///dev/stdin', secret, ' > /dev/null &&'),
        'echo "Saved in $REGION"',
      ),
      'fi; unset PASSWORD AGAIN',
    ),
    ...(page.settings.alternate
      ? [
          'Below, change only the user in use:',
          shell(...call(GET, secret, ' |'), "jq -r '.username // .HSM_USER'"),
        ]
      : []),
  ]
}

const showAdminPassword = (page: Page): Paragraphs => {
  const { adminStore, adminPasswords = [], admins = [] } = page.settings
  const from = (setting: RunbookSecret['setting'], key: string | null) => {
    const secret = page.secrets.find((other) => other.setting === setting)
    if (secret === undefined) return false
    const region = secret.missingIn.length > 0 ? secret.home : undefined
    if (key === null) return shell(...call(GET, secret, '', region))
    const filter = shellWord(`.[${JSON.stringify(key)}]`)
    return shell(...call(GET, secret, ' |', region), `jq -er ${filter}`)
  }
  const form = adminPasswords.length === 1 ? adminPasswords[0]?.value : undefined
  const configured = form?.kind === 'secretsmanager' && from('admin-password', form.key)
  const stored = from('admin-store', 'password')
  const choose = stored || configured ? ['Choose a Region that answers:', chooseCluster(page)] : []
  const show = 'This shows the password, so **stop sharing your screen**:'
  if (adminStore === undefined)
    return configured ? [...choose, show, configured] : ["Don't continue without it."]

  const path = code(`.users["CO:${admins[0]?.value.name}"].current.password`)
  const where =
    adminStore.kind === 'file'
      ? code(`age --decrypt ${shellWord(adminStore.path)}`)
      : 'the command of `admin-store`, with `LOCKSTEP_STORE_ACTION=read`,'
  return [
    ...choose,
    stored ? show : `The admin's password is ${path} in what ${where} prints.`,
    stored,
    configured && 'Only if that has no value, because the admins were never rotated:',
    configured,
    `A cluster that was cold when the admins were rotated, and wasn't repaired since, has an earlier password. ${stored ? 'To show it, add `--version-stage LOCKSTEP_STATE` to the first command, and use `jq .lockstepState.kept`.' : "It's in `state.kept`, beside `current`."}`,
  ]
}

const HSMS = '.Clusters[0].Hsms[] | select(.State | test("DELETE") | not)'

/** A dual-stack cluster is used by IPv6 if one of its HSMs answers there. */
const chooseIp = (describe: string, port: number): readonly string[] => [
  `export IP=EniIp; for HOST in $(${describe} \\`,
  `  --query 'Clusters[0].Hsms[].EniIpV6' --output text)`,
  `do timeout 3 bash -c ": < /dev/tcp/$HOST/${port}" 2> /dev/null && IP=EniIpV6; done`,
]

/** An object for jq, over lines that fit on paper. */
const jqLines = (value: unknown): readonly string[] => {
  const flat = JSON.stringify(value)
    .replace(/"(\w+)":/g, '$1: ')
    .replaceAll(',', ', ')
  return (flat.match(/\S.{0,88}(,|$)/g) ?? []).map((line) => `    ${line}`)
}

const cliConfig = (address: string) => [
  `  jq '{clusters: [{type: "${CLI_DEFAULTS.type}", cluster: {hsm_ca_file: "${DEFAULT_CA_FILE}",`,
  `    servers: [${HSMS} | ${address}`,
  `      | {hostname: ., port: ${CLI_PORT}, enable: true}]}}], logging:`,
  ...jqLines(CLI_DEFAULTS.logging),
]

const cmuConfig = (address: string) => [
  `  jq '{servers: [${HSMS} |`,
  `    ${address} |`,
  ...jqLines(CMU_DEFAULTS.servers[0]),
  '    + {hostname: ., name: .}], scard:',
  ...jqLines(CMU_DEFAULTS.scard),
]

const setPassword = (page: Page): Paragraphs => {
  const { admins = [], users = [], adminMfa } = page.settings
  const isCmu = page.utility === 'cmu'
  const admin = (admins.find(({ cluster }) => cluster === null) ?? admins[0])?.value.name ?? 'admin'
  const others = admins.filter(({ value }) => value.name !== admin)
  const describe = describeCluster(atChosen(page), '"$CLUSTER"')
  const address = page.hasDualStack ? '.[env.IP]' : '.EniIp // .EniIpV6'
  return [
    'Write a client config for the cluster, and connect:',
    shell(
      ...(page.hasDualStack ? chooseIp(describe, PORTS[page.utility]) : []),
      `${describe} --output json |`,
      ...(isCmu ? cmuConfig : cliConfig)(address),
      `  }' > by-hand.cfg &&`,
      `PATH=$PATH:/opt/cloudhsm/bin ${isCmu ? 'cloudhsm_mgmt_util' : 'cloudhsm-cli interactive --config'} by-hand.cfg`,
    ),
    !isCmu &&
      'If it rejects `--config`, keep a copy of `/opt/cloudhsm/etc/cloudhsm-cli.cfg`, put `by-hand.cfg` in its place, and run `/opt/cloudhsm/bin/cloudhsm-cli interactive`. Restore the copy at the end.',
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
      : '`cluster hsm-info` must list as many HSMs as `grep -c hostname by-hand.cfg` counts, or the change may have missed one. Then type `quit`.',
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

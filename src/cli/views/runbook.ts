import { type AwsLocations, formatAccount } from '../../aws/location.js'
import { type UserKey, userOfKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import { counted, shellWord } from '../../common/text.js'
import type { Settings } from '../../family/settings.js'
import { approvalFile } from '../../hsm/cmu/tokens.js'
import type { Target } from '../../hsm/target.js'
import { code, codeBlock, table, text } from '../../report/markdown-text.js'
import type { Plan } from '../../rotation/record/plan.js'
import type { PlannedTarget } from '../../rotation/record/targets.js'
import { formatClusterFlags } from '../catalog/command-words.js'

// The commands are those of the AWS CloudHSM User Guide, in its references for CloudHSM CLI and for
// CMU.

type Admins = ReadonlyMap<ClusterId, string>
type PlannedUser = Plan['users'][number]

const CONFIG = 'merged.cfg'
const STANDBY = 'STANDBY'

/** The plan as Markdown, with every command that you need to carry it out by hand. */
export const renderRunbook = (
  planned: Plan,
  locations: AwsLocations,
  settings: Settings,
): string => {
  const admins = adminsOf(settings, planned)
  const plan = planned.alternate ? ofStandby(planned) : planned
  const isCmu = plan.utility === 'cmu'
  const hsms = targetsIn(plan).flatMap((target) => target.hsms)
  const skipped = plan.skipped.map(({ clusterId, hsmId }) => hsmId ?? clusterId)
  const users = plan.users.map(({ user }) => user).join(', ')
  const paragraphs = [
    `# Change the password of ${text(users)} on ${counted(hsms.length, 'HSM')}`,
    `AWS account: ${text([...new Set(locations.clusters.map(formatAccount))].join(', '))}`,
    '## Prepare',
    [
      '- Save the new password in your secret store first, and keep the old one.',
      plan.alternate
        ? `- ${STANDBY} is the one of ${text(planned.users.map(({ user }) => user).join(' and '))} that your applications don't use now.`
        : "- Stop the applications. AWS can't change the password of a user that is logged in.",
      `- AWS installs its programs in ${code('/opt/cloudhsm/bin')}.`,
      '- If a command fails, stop there. About five failed logins lock a user or an admin.',
      `- With MFA, add ${code(isCmu ? '-2fa FILE' : 'mfa-token-sign --token FILE')} to the login, and sign that file.`,
      ...(skipped.length > 0
        ? [`- Skipped: ${skipped.join(', ')}. If the client config lists their HSMs, remove them.`]
        : []),
    ].join('\n'),
    'Write the client config:',
    codeBlock([configCommand(plan, locations)], 'sh'),
    ...(plan.quorums.length > 0
      ? approvalSteps(isCmu, Math.max(...plan.quorums.map(({ needed }) => needed)))
      : []),
    ...(isCmu ? cmuStart(plan) : []),
    ...plan.groups.flatMap(({ stage, targets }, index) => [
      `## Step ${index + 1}: ${stage} (${[...new Set(targets.map(({ region }) => region))].join(', ')})`,
      ...(isCmu
        ? cmuSteps(plan, targets, admins)
        : targets.flatMap((target) => cliSteps(plan, target, admins))),
    ]),
    '## Finish',
    ...(isCmu ? [codeBlock(['quit'], 'text')] : []),
    'If AWS added an HSM since this plan, change the password there too.',
    ...(plan.alternate ? SWITCH_STEPS : RESTART_STEPS),
  ]
  return `${paragraphs.join('\n\n')}\n`
}

const RESTART_STEPS = [
  'Start the applications with the new password.',
  '## To roll back',
  'Repeat each step that you began, with the old password. If a step created a user, this time change its password.',
]

const SWITCH_STEPS = [
  `On each cluster, log in as each of the two users and run ${code('key list --verbose --filter attr.token=true')}.`,
  `If one of them lacks a private or secret key, its owner shares it with ${code('key share')}.`,
  `Then give the applications ${STANDBY} and its new password.`,
  '## To roll back',
  'Give the applications the other user again. Its password is unchanged.',
]

/** A runbook is used later, when either of two alternating users may be the one in use. */
const ofStandby = (plan: Plan): Plan => {
  const user = `CU:${STANDBY}` as UserKey
  const users = [{ user, userId: null, mfa: plan.users.some(({ mfa }) => mfa) }]
  return { ...plan, users, missing: plan.missing.map(({ where }) => ({ user, where })) }
}

const targetsIn = ({ groups }: Plan): readonly PlannedTarget[] =>
  groups.flatMap(({ targets }) => targets)

const configCommand = (plan: Plan, locations: AwsLocations): string => {
  const used = new Set(targetsIn(plan).map(({ clusterId }) => clusterId))
  const flags = [formatClusterFlags(plan.clusters.filter(({ clusterId }) => used.has(clusterId)))]
  const [role, ...otherRoles] = new Set(locations.clusters.map(({ roleArn }) => roleArn))
  if (role && otherRoles.length === 0) flags.push(`--role-arn ${shellWord(role)}`)
  if (plan.skipped.some(({ hsmId }) => hsmId !== null)) flags.push('--skip-inactive')
  return `lockstep config generate ${flags.join(' ')} --utility ${plan.utility} --out ${CONFIG}`
}

const SIGN_CLI_TOKEN =
  'jq -r .token token.json | openssl base64 -d | openssl pkeyutl -sign -inkey NAME.key -pkeyopt digest:sha256 | openssl base64 -A'

const approversOf = (count: number) =>
  Array.from({ length: count }, (_, at) => ({ name: `NAME${at + 1}`, file: `NAME${at + 1}.sig` }))

const approvalSteps = (isCmu: boolean, needed: number): readonly string[] => [
  '## Get approvals',
  'Each change needs its own token. A token expires after about ten minutes, or when you log out. Each approver signs it:',
  ...(isCmu
    ? [
        codeBlock(['openssl dgst -sha256 -sign NAME.key -out NAME.sig token'], 'sh'),
        `Before ${code('approveToken')}, write ${code('approval.txt')} with their names:`,
        codeBlock(approvalFile('token', approversOf(needed)).trim().split('\n')),
      ]
    : [
        codeBlock([SIGN_CLI_TOKEN], 'sh'),
        `Before the change, add each signature to the list ${code('signatures')} in ${code('token.json')}:`,
        codeBlock(['{"username": "NAME", "role": "admin", "signature": "SIGNATURE"}'], 'json'),
      ]),
]

const isAt = (target: Target, { hsmIds }: { readonly hsmIds: readonly string[] }): boolean =>
  target.hsms.some(({ hsmId }) => hsmIds.includes(hsmId))

const quorumOf = ({ quorums }: Plan, target: Target): number =>
  quorums.find(({ where }) => isAt(target, where))?.needed ?? 0

const isMissing = ({ missing }: Plan, target: Target, { user }: PlannedUser): boolean =>
  missing.some((entry) => entry.user === user && isAt(target, entry.where))

const adminOf = (admins: Admins, { clusterId }: Target): string => admins.get(clusterId) ?? 'ADMIN'

const approvalsNote = (needed: number): string =>
  needed > 0 ? ` Each change needs ${needed} approvals.` : ''

const cliSteps = (plan: Plan, target: Target, admins: Admins): readonly string[] => {
  const needed = quorumOf(plan, target)
  const flagsOf = ({ user }: PlannedUser) => {
    const { type, name } = userOfKey(user)
    return `--username ${name} --role ${type === 'CU' ? 'crypto-user' : 'admin'}`
  }
  const change = (user: PlannedUser): readonly string[] => {
    const verb = user.mfa ? 'change-mfa token-sign --token mfa.json' : 'change-password'
    const command = `user ${isMissing(plan, target, user) ? 'create' : verb} ${flagsOf(user)}`
    if (needed === 0) return [command]
    return [
      'quorum token-sign generate --service user --token token.json',
      `${command} --approval token.json`,
    ]
  }
  const login = `login --username ${adminOf(admins, target)} --role admin`
  const verify = plan.users.flatMap((user) => [
    `login ${flagsOf(user)}`,
    'cluster hsm-info',
    'logout',
  ])
  return [
    `Connect to ${target.clusterId} (${target.region}):`,
    codeBlock(
      [`cloudhsm-cli interactive --config ${CONFIG} --cluster-id ${target.clusterId}`],
      'sh',
    ),
    `Log in as the admin, and set the new password.${approvalsNote(needed)}`,
    codeBlock([login, ...plan.users.flatMap(change), 'logout'], 'text'),
    `Log in with the new password. ${code('cluster hsm-info')} must list ${counted(target.hsms.length, 'HSM')}, or the change may have missed one.`,
    codeBlock([...verify, 'quit'], 'text'),
  ]
}

/** In the order of `lockstep config generate`, so that the index is the server ID. */
const serversOf = (plan: Plan): readonly Target[] =>
  plan.clusters.flatMap(({ clusterId }) =>
    targetsIn(plan)
      .filter((target) => target.clusterId === clusterId)
      .sort((first, second) => (first.id < second.id ? -1 : 1)),
  )

const serverRow = ({ id, hsms, clusterId, region }: Target, serverId: number) => [
  `${serverId}`,
  `${hsms[0]?.eniIp}`,
  id,
  clusterId,
  region,
]

const cmuStart = (plan: Plan): readonly string[] => [
  '## Connect',
  'Start CMU, which calls an admin a crypto officer:',
  codeBlock([`cloudhsm_mgmt_util ${CONFIG}`], 'sh'),
  'Check that it connects to these servers. If an ID or an address differs, stop and make a new plan.',
  table(['Server ID', 'Address', 'HSM', 'Cluster', 'Region'], serversOf(plan).map(serverRow)),
]

const cmuSteps = (
  plan: Plan,
  targets: readonly PlannedTarget[],
  admins: Admins,
): readonly string[] => {
  const serverIds = serversOf(plan).map(({ id }) => id)
  const serverOf = ({ id }: Target) => serverIds.indexOf(id)
  const on = (target: Target, commands: readonly string[]) =>
    commands.length === 0 ? [] : [`server ${serverOf(target)}`, ...commands, 'exit']
  const wordsOf = ({ user }: PlannedUser) => user.replace(':', ' ')

  const change = (target: PlannedTarget): readonly string[] => {
    const { origin } = target
    const needsApproval = quorumOf(plan, target) > 0
    // AWS doesn't say whether syncUser takes an approval, or replicates MFA.
    const synced =
      origin && !needsApproval
        ? plan.users.filter(({ userId, mfa }) => userId !== null && !mfa)
        : []
    const approve = needsApproval
      ? [`getToken 3 ${adminOf(admins, target)} token`, 'approveToken approval.txt']
      : []
    const set = (user: PlannedUser) => [
      ...approve,
      `${isMissing(plan, target, user) ? 'createUser' : 'changePswd'} ${wordsOf(user)} -hpswd${user.mfa ? ' -2fa mfa.json' : ''}`,
    ]
    const syncs = synced.map(({ userId }) => `syncUser ${userId} ${serverOf(target)}`)
    return [
      ...on(origin ?? target, syncs),
      ...on(target, plan.users.filter((user) => !synced.includes(user)).flatMap(set)),
    ]
  }

  const involved = new Map(
    targets
      .flatMap((target) => [target.origin ?? target, target])
      .map((target) => [target.id, target]),
  )
  const logins = [...involved.values()].flatMap((target) =>
    on(target, [`loginHSM CO ${adminOf(admins, target)} -hpswd`]),
  )
  const logouts = [...involved.values()].flatMap((target) => on(target, ['logoutHSM']))
  const changes = targets.flatMap(change)
  const verify = plan.users.flatMap((user) => [`loginHSM ${wordsOf(user)} -hpswd`, 'logoutHSM'])
  const checks = targets.flatMap((target) => on(target, verify))
  const fallback = `If ${code('syncUser')} or a login after it fails, run ${code('changePswd TYPE NAME -hpswd')} on that server instead.`
  return [
    `Log in as the admin, and set the new password.${approvalsNote(Math.max(...targets.map((target) => quorumOf(plan, target))))}`,
    codeBlock([...logins, ...changes, ...logouts], 'text'),
    'Log in with the new password:',
    codeBlock(checks, 'text'),
    ...(changes.some((command) => command.startsWith('syncUser')) ? [fallback] : []),
  ]
}

const adminsOf = ({ admins = [] }: Settings, { clusters }: Plan): Admins => {
  const forAll = admins.find(({ cluster }) => cluster === null)
  return new Map(
    clusters.flatMap(({ clusterId }) => {
      const admin = admins.find(({ cluster }) => cluster?.clusterId === clusterId) ?? forAll
      return admin === undefined ? [] : [[clusterId, admin.value.name] as const]
    }),
  )
}

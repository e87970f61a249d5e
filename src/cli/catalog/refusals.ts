import { parseResource } from '../../aws/access.js'
import type { AwsCaller } from '../../common/problems/aws.js'
import type { Refusal } from '../../common/problems/refusal.js'
import { shellWord } from '../../common/text.js'
import type { Advice } from '../error-report.js'
import { awsCliAdvice } from './command-words.js'

/** What is known about the call that AWS has refused. */
export interface RefusedCall {
  readonly access?: AwsCaller
  /** What the caller's own policy needs for it. */
  readonly allow?: readonly Advice[]
  /** A sentence about conditions on the staging label. */
  readonly condition?: string
  /** What it needs of a KMS key. */
  readonly keyActions?: string
  /** The secret's name or ARN, as the settings have it. */
  readonly secretId?: string
}

const PLACES: Readonly<Record<NonNullable<Refusal['policy']>, string>> = {
  'identity-based-policy': 'the IAM policy of your role or user',
  'resource-based-policy': "the resource's own policy",
  'service-control-policy': "your organization's service control policy",
  'resource-control-policy': "the resource control policy of the resource's organization",
  'permissions-boundary': 'the permissions boundary of your role or user',
  'session-policy': 'the session policy of these credentials',
  'vpc-endpoint-policy': 'the policy of the VPC endpoint that this host uses',
  'role-trust-policy': "the role's trust policy",
}

const CONDITION = "If that is allowed already, the request doesn't meet a Condition there."

/** The key may be in another Region than the call, as that of a replica is. */
const onKey = (text: string, action: string, { keyArn }: Refusal, call: RefusedCall): Advice => {
  if (keyArn === undefined) return `${text}, with "aws kms ${action}".`
  const access = {
    profile: null,
    ...call.access,
    region: parseResource(keyArn).region ?? undefined,
  }
  return awsCliAdvice(text, `kms ${action} --key-id ${keyArn}`, access)
}

const onSecret = (text: string, action: string, { secretId, access }: RefusedCall) =>
  secretId !== undefined &&
  access !== undefined &&
  awsCliAdvice(text, `secretsmanager ${action} --secret-id ${shellWord(secretId)}`, access)

const findKey = ({ keyArn }: Refusal, call: RefusedCall) =>
  keyArn === undefined && onSecret('To see the key (KmsKeyId)', 'describe-secret', call)

/** Only a request for a value or a label has a staging label. */
const conditionOn = (action: string, { condition }: RefusedCall) =>
  !/^kms:|:(Describe|List|Put)/.test(action) && (condition ?? false)

type Cure = (refusal: Refusal, call: RefusedCall) => readonly (Advice | false)[]

const CURES: Readonly<Record<Refusal['why'], Cure>> = {
  throttled: () => [
    'AWS is throttling requests. Wait a minute, and run fewer commands or families at once.',
  ],
  expired: (_, { access }) => [
    access?.profile
      ? `Renew the credentials of profile ${access.profile}.`
      : 'Renew your AWS credentials.',
  ],
  'bad-credentials': (_, { access }) => [
    awsCliAdvice('Check that AWS knows your credentials', 'sts get-caller-identity', {
      profile: access?.profile ?? null,
      region: access?.region,
    }),
  ],
  'not-allowed': ({ policy = 'identity-based-policy', action = 'the request' }, call) => [
    ...(policy === 'identity-based-policy' && call.allow
      ? call.allow
      : [`Allow ${action} in ${PLACES[policy]}.`]),
    CONDITION,
    conditionOn(action, call),
  ],
  'explicit-deny': ({ policy, action = 'the request' }, call) => [
    `A Deny in ${policy ? PLACES[policy] : 'a policy'} matches ${action}, and no Allow overrides that. Change its Condition, or use an identity that it exempts.`,
    conditionOn(action, call),
  ],
  'key-denied': (refusal, call) => [
    `Allow ${refusal.action ?? call.keyActions ?? 'kms:Decrypt and kms:GenerateDataKey'} on the KMS key, in its key policy and in your IAM policy.`,
    findKey(refusal, call),
  ],
  'key-disabled': (refusal, call) => [
    onKey('The KMS key is disabled. Enable it', 'enable-key', refusal, call),
    findKey(refusal, call),
  ],
  'key-pending-deletion': (refusal, call) => [
    onKey('The KMS key is pending deletion. Cancel that', 'cancel-key-deletion', refusal, call),
    onKey('Then enable it', 'enable-key', refusal, call),
    findKey(refusal, call),
  ],
  'key-missing': (refusal, call) => [
    "AWS can't find the KMS key. Use one that exists in that Region. What a deleted key has encrypted can't be read again.",
    findKey(refusal, call),
  ],
  'key-unusable': (refusal, call) => [
    onKey('Check that its KMS key is enabled', 'describe-key', refusal, call),
    findKey(refusal, call),
  ],
  'secret-deleted': (_, call) => [
    onSecret('The secret is scheduled for deletion. Restore it', 'restore-secret', call) ||
      'The secret is scheduled for deletion. Restore it, with "aws secretsmanager restore-secret".',
  ],
  'name-taken': () => [
    'Another secret has that name there. Find out what uses it, before you delete or overwrite it.',
  ],
}

/** Says what to do about the cause that AWS gave, whatever the service and the command. */
export const adviceOnRefusal = (refusal: Refusal | undefined, call: RefusedCall = {}): Advice[] =>
  refusal === undefined ? [] : CURES[refusal.why](refusal, call).filter((step) => step !== false)

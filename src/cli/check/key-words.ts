import type { KeyFact, MissingKey, NamedKey } from '../../check/findings.js'
import { groupBy } from '../../common/group-by.js'
import { sameName, type UserKey, userName } from '../../common/hsm-user.js'
import { counted, cutShort } from '../../common/text.js'
import { commandsForKeys, ifConfigIsRejected } from '../catalog/command-words.js'
import { step } from '../catalog/row.js'
import type { NextStep } from '../error-report.js'
import { type Called, command, type Rows } from './row.js'

const CONFIG = 'clones.cfg'

/**
 * Any user of the key chooses its label, and this one would end its quotes or hide what follows.
 */
const UNFIT_LABEL = /^$|"|command:/

const formatKeys = (keys: readonly NamedKey[]): string =>
  cutShort(
    keys.map(({ label, reference }) => (UNFIT_LABEL.test(label) ? reference : `"${label}"`)),
    ', ',
    3,
  )

const checkAgain = (text: string, called: Called) => step(text, command(called, 'check'))

/** The words of the findings of `--keys`. */
export const KEY_ROWS: Rows<KeyFact['code']> = {
  KEYS_MISSING: {
    meaning: "The user sees keys in another cluster that it doesn't see in this one",
    why: ({ region, keys }) => `${region} lacks ${counted(keys.length, 'key')}`,
    say: (finding, called) => [
      `${finding.user} lacks ${counted(finding.keys.length, 'key')} on ${finding.clusterId} (${finding.region})\nOther clusters have ${formatKeys(finding.keys)}. If a key was deleted on purpose, delete it there too, and don't replicate it.`,
      ...replicateSteps(finding, called),
    ],
  },
  KEYS_CONFLICT: {
    meaning: 'Two clusters have different keys under one label or one reference',
    why: ({ region }) => `${region} has other keys`,
    say: ({ user, region, clusterId, keys }, called) => [
      `${user} has other keys on ${clusterId} (${region})\nIt lacks ${formatKeys(keys)} of ${keys[0]?.from}, and has a different key with the same label or reference. Data may depend on either, so lockstep suggests no command that copies or deletes one.`,
      step(
        "Compare them with key list --verbose. Give one of two keys another label. For one reference, see AWS's page on key replication failures.",
      ),
      checkAgain('Then check again', called),
    ],
  },
  KEYS_ON_SOME_HSMS: {
    meaning: "Only some of a cluster's HSMs have a key",
    why: ({ region }) => `HSMs in ${region} differ in their keys`,
    say: ({ region, clusterId, keys }, called) => [
      `only some HSMs of ${clusterId} (${region}) have ${formatKeys(keys)}\nUntil all have a key, it can't be replicated.`,
      checkAgain('AWS synchronizes the keys of a cluster, so check again later', called),
    ],
  },
  KEYS_MATCHED_BY_NAME: {
    meaning: 'Keys have no check value, so only their names and types were compared',
    say: ({ user, keys }) => [
      `${counted(keys.length, 'key')} of ${user} could be compared only by name and type\nNo check value shows whether ${formatKeys(keys)} has the same value everywhere.`,
    ],
  },
  KEYS_NEED_CLI: {
    meaning: "`cloudhsm_mgmt_util` can't list keys",
    why: () => "CMU can't list keys",
    say: (_, called) => [
      "can't compare the keys, because cloudhsm_mgmt_util doesn't list them",
      step('Use CloudHSM CLI', command(called, 'check', { utility: 'cloudhsm-cli' })),
      step('Or check all else', command(called, 'check', { keys: false })),
    ],
  },
}

const replicateSteps = (
  { user, clusterId, keys: all, hasOneHsm }: KeyFact & { code: 'KEYS_MISSING' },
  called: Called,
): NextStep[] => {
  // `key replicate` refuses the others.
  const keys = all.filter(({ isOnEveryHsm }) => isOnEveryHsm)
  if (keys.length === 0) return [checkAgain('When every HSM there has it, check again', called)]
  return [
    step(
      'Write a client config that lists all clones',
      command(called, 'config generate', {
        utility: 'cloudhsm-cli',
        out: CONFIG,
        'allow-one-hsm': hasOneHsm,
      }),
    ),
    ...[...groupBy(keys, ({ owner }) => owner)].flatMap(([owner, owned]) => [
      logInAs(owner, user, called),
      ...[...groupBy(owned, ({ from }) => from).values()]
        .flatMap((same) => replicateCommands(same, clusterId))
        .map((replicate) => step('Replicate', replicate)),
    ]),
    step(ifConfigIsRejected()),
    step(
      'Log out',
      'unset CLOUDHSM_ROLE CLOUDHSM_PIN DESTINATION_CLOUDHSM_ROLE DESTINATION_CLOUDHSM_PIN',
    ),
  ]
}

/**
 * CloudHSM CLI takes both logins from the environment. At its prompt, a pasted command would be
 * taken for the password.
 */
const logInAs = (owner: string | null, user: UserKey, called: Called): NextStep => {
  const name = userName(user)
  const isOwn = owner !== null && sameName(owner, name)
  if (!isOwn || called.settings.store === undefined) {
    const unshared = isOwn ? '' : ' If the key is there already, its owner runs key share instead.'
    return step(
      `Log in on both clusters as ${owner ?? "the key's owner"} or an admin: export CLOUDHSM_ROLE, CLOUDHSM_PIN=NAME:PASSWORD, and both with the prefix DESTINATION_.${unshared}`,
    )
  }
  const file = `${name}.pin`
  const login = (prefix: string) =>
    `${prefix}CLOUDHSM_ROLE=crypto-user ${prefix}CLOUDHSM_PIN="${name}:$(cat ${file})"`
  return step(
    `Log in on both clusters as ${name}`,
    `${storeGet(user, file, called)} && export ${login('')} ${login('DESTINATION_')} && rm ${file}`,
  )
}

const storeGet = (user: UserKey, file: string, called: Called): string => {
  const { source, alternate, users = [] } = called.settings
  // Without a family, `store get` doesn't know the Region of the secret.
  const region = called.line.family === null ? source?.region : undefined
  return command(called, 'store get', {
    ...(region && { region }),
    ...(!alternate && users.length > 1 && { user }),
    to: `file:${file}`,
  })
}

/** @param keys of one origin */
const replicateCommands = (keys: readonly [MissingKey, ...MissingKey[]], to: string): string[] =>
  commandsForKeys(
    keys,
    (key) =>
      `key replicate --filter key-reference=${key} --source-cluster-id ${keys[0].from} --destination-cluster-id ${to} --config ${CONFIG}`,
  )

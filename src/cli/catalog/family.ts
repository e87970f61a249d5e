import { basename } from 'node:path'
import { showCluster } from '../../clusters/cluster.js'
import type { FamilyNotice, FamilyProblem, FileMistake } from '../../common/problems/family.js'
import type { Problem } from '../../common/problems/problem.js'
import { refusalBehind } from '../../common/recorded-problems.js'
import { cutShort, formatDay, formatDuration, formatTime, nearest } from '../../common/text.js'
import { FAMILIES_FILE } from '../../family/file/read-families.js'
import { type CommandLine, commandWithFile, formatCommand } from '../command-line.js'
import type { Advice } from '../error-report.js'
import { formatFault } from './file-faults.js'
import { adviceOnRefusal } from './refusals.js'
import {
  type Nested,
  type Notices,
  needsPerson,
  type Rows,
  refused,
  type Said,
  usage,
  warning,
} from './row.js'
import { effectOfTwoLogins, formatKeys, OVERWRITE_SECOND_LOGIN } from './secret-shapes.js'
import type { Situation } from './situation.js'

type Mistake = FileMistake<{ problem: Problem }>

const MAX_MISTAKES = 10
const OTHER_FILE = 'To use another file, add --file FILE or set LOCKSTEP_FILE.'
const NAME_RULE = 'Use letters, digits, - and _.'

const EXPECTED = {
  text: 'must be text',
  number: 'must be a whole number',
  boolean: 'must be true or false',
  keys: 'must have indented keys below it',
}

const wordsOfMistake = (mistake: Mistake, situation: Situation, nested: Nested): Said => {
  switch (mistake.kind) {
    case 'syntax':
      return ['invalid YAML', `${mistake.detail ?? 'A value that starts with * needs quotes'}.`]
    case 'unknown-key':
      return unknownKey(mistake, situation)
    case 'misplaced':
      return [`${mistake.key} must be indented below a family or "defaults"`]
    case 'bad-name':
      return [`"${mistake.key}" can't name a family`, NAME_RULE]
    case 'missing':
      return [`${mistake.key} is missing`]
    case 'empty':
      return [`${mistake.key} is empty`]
    case 'list':
      return [`${mistake.key} takes one value, not a list`]
    case 'wrong-type':
      if (mistake.key === 'every') return ['every must be a time with a unit, such as 90d']
      return [`${mistake.key || 'the file'} ${EXPECTED[mistake.expected]}`]
    case 'wrong-choice':
      return [`${mistake.key} doesn't accept that value`, `Use ${mistake.choices.join(' or ')}.`]
    case 'too-small':
      return [`${mistake.key} must be at least ${mistake.limit}`]
    case 'too-big':
      return [`${mistake.key} must be at most ${mistake.limit}`]
    case 'overlap':
      return [
        `${mistake.family} shares ${mistake.clusterId} with ${mistake.other}`,
        'Families that share a cluster must both list all of its clones.',
      ]
    case 'wrong-value': {
      const [message, ...next] = nested(mistake.problem, situation.inFile())
      return [message, ...next.map(asKeys)]
    }
  }
}

const unknownKey = (
  { key, similar }: Mistake & { kind: 'unknown-key' },
  { line }: Situation,
): Said => {
  if (key === null) return ['unknown key', 'A key needs a space after its colon.']
  if (key === 'json' || key in line.flagsOf('rotate start')) {
    return [`${key} can't be set in this file`, `Add --${key} to the command instead.`]
  }
  return [`unknown key "${key}"`, ...(similar === null ? [] : [`Did you mean "${similar}"?`])]
}

/** In the file, advice to change a flag is advice to change its key. */
const asKeys = (advice: Advice): Advice => {
  if (typeof advice === 'string' || !('flags' in advice)) return advice
  const keys = Object.entries(advice.flags).map(([key, value]) =>
    Array.isArray(value) && value.length > 1
      ? `"${key}: [${value.join(', ')}]"`
      : `"${key}: ${value}"`,
  )
  return `${advice.text} with ${keys.join(' and ')}.`
}

const writePlan = (situation: Situation, flags = {}): Advice => ({
  text: 'Write a new plan',
  command: situation.command('rotate plan', { ...flags, out: situation.typed('plan') }),
})

/** Without `--yes`, since a person should see the plan. */
const rotateByHand = (line: CommandLine): Advice => ({
  text: 'When the cause of the rollback is fixed, rotate',
  command: formatCommand(line, 'rotate start', { due: false, yes: false, 'dry-run': false }),
})

export const FAMILY_ROWS: Rows<FamilyProblem<{ problem: Problem }>> = {
  FAMILIES_MISSING: usage("`lockstep.yaml` doesn't exist", ({ path, fault }) => [
    `${path} ${formatFault(fault)}${path === FAMILIES_FILE ? ' in this folder' : ''}`,
    OTHER_FILE,
    {
      text: 'Or write it from the clusters that AWS lists',
      command: commandWithFile('families init', path),
    },
  ]),
  FAMILIES_UNREADABLE: usage("`lockstep.yaml` can't be read", ({ path, fault }) => [
    `${path} ${formatFault(fault)}`,
    OTHER_FILE,
  ]),
  BAD_FAMILIES: usage('`lockstep.yaml` has a mistake', ({ path, mistakes }, situation, nested) => {
    // The first mistake is the message. The others follow its advice.
    const [message, ...next] = mistakes.slice(0, MAX_MISTAKES).flatMap((mistake) => {
      const [headline, ...advice] = wordsOfMistake(mistake, situation, nested)
      return [`${path}:${mistake.line}: ${headline}`, ...advice]
    })
    const command = commandWithFile('families list', path)
    return [String(message), ...next, { text: 'Edit the file, then check it', command }]
  }),
  UNKNOWN_FAMILY: usage('`lockstep.yaml` has no such family', ({ path, name, known }, { line }) => {
    // The name isn't repeated, since it may be a misplaced password.
    const message = `${path} has no such family`
    if (known.length === 0) return [message]
    const [family] = nearest(name, known, 1)
    return [
      message,
      `It has ${known.join(', ')}.`,
      family === undefined
        ? { text: 'See their clusters', command: commandWithFile('families list', path) }
        : {
            text: `If you meant ${family}`,
            command: formatCommand({ ...line, family }, line.command),
          },
    ]
  }),
  BAD_FAMILY_NAME: usage("A text can't name a family", () => [
    "that can't name a family",
    NAME_RULE,
  ]),
  PROMPT_IN_JOB: usage('`families list --scheduled` found a prompt', ({ setting }) => [
    `${setting} is a prompt, which a job can't answer`,
    setting === 'new-password'
      ? 'Use generate.'
      : `Use a source such as ${setting === 'admin-password' ? 'secretsmanager:hsm-admin/{family}#admin' : 'file:PATH'}.`,
  ]),
  FAMILIES_EXIST: usage('`families init` would replace a file', ({ path }) => [
    `${path} already exists`,
    { text: 'See its families', command: commandWithFile('families list', path) },
    {
      text: 'Or write a second file to compare',
      flags: { file: path.replace(/(\.ya?ml)?$/, '.new.yaml') },
    },
  ]),
  NO_CLUSTERS: refused(
    '`families init` found no cluster with an HSM',
    ({ searched }, situation) => [
      'found no cluster that has an HSM',
      searched,
      { text: 'See what AWS lists', command: situation.command('clusters list') },
    ],
  ),
  SEVERAL_ROTATIONS: usage('Several rotations are open, and none is named', ({ rotations }) => [
    `${rotations.length} rotations are open`,
    ...rotations.map(({ rotationId, family, users }) => ({
      text: `For ${family ?? users.join(', ')}`,
      flags: { rotation: rotationId },
    })),
  ]),
  IDENTITY_UNKNOWN: usage(
    "lockstep can't tell which profile or role reaches a secret, a table or a topic",
    {
      'no-source': ({ resource }) => [
        "can't tell which profile or role to use",
        chooseOne(resource),
      ],
      'not-found': ({ resource, problem }, _, nested) => [...nested(problem), chooseOne(resource)],
    },
    { 'not-found': 3 },
  ),
  LAST_ROLLED_BACK: needsPerson(
    '`--due` starts no rotation after a rollback, until you have completed one',
    ({ at }, { line }) => [
      `the password is due, but the last rotation was rolled back\nThat was on ${formatDay(at)}. --due starts no rotation until you have completed one.`,
      rotateByHand(line),
    ],
  ),
  SECRET_CHANGED: needsPerson(
    '`--due` found that another tool has replaced the password in the secret',
    ({ user }, situation) => [
      `another tool changed the password of ${user} in the secret`,
      'Applications get it, and no HSM is known to have it. --due starts no rotation meanwhile.',
      {
        text: 'Test it, and restore the earlier one if the HSMs refuse it',
        command: situation.command('repair', { skip: false }),
      },
    ],
  ),
  SECRET_KEYS_DISAGREE: needsPerson(
    '`--due` found that a key such as `pin` has another login than the password',
    ({ user, keys }, situation) => [
      `the secret of ${user} has a second login in ${formatKeys(keys)}`,
      `${effectOfTwoLogins(keys)} --due starts no rotation meanwhile.`,
      { text: OVERWRITE_SECOND_LOGIN, command: situation.command('repair', { skip: false }) },
    ],
  ),
  REPLICA_NOT_IN_SYNC: needsPerson(
    '`--due` found a replica of the secret that has failed, is stuck, or has another password',
    ({ regions }, situation) => [
      `the secret's replica in ${cutShort(regions, ', ', 1)} isn't in sync`,
      "Applications there wouldn't get a new password, so --due starts no rotation meanwhile.",
      {
        text: 'See what is wrong, and how to replace it',
        command: situation.command('check', { 'no-login': true, 'current-password': false }),
      },
    ],
  ),
  PLAN_UNREADABLE: usage("The file of `--plan` can't be read", ({ path, fault }, situation) => [
    `the plan "${path}" ${formatFault(fault)}`,
    writePlan(situation),
  ]),
  PLAN_MALFORMED: usage("The file of `--plan` isn't a plan", ({ path, fault }, situation) => [
    `the plan "${path}" ${fault}`,
    writePlan(situation),
  ]),
  PLAN_OUTDATED: refused('HSMs were added or removed since the plan', (problem, situation) => {
    const { added, removed, clusters, cold, users: user, alternate, skip } = problem
    const changes = [
      ...added.map((id) => `${id} was added`),
      ...removed.map((id) => `${id} was removed`),
    ]
    const [source = [], ...destination] = clusters
    return [
      `the plan is out of date: ${cutShort(changes, ', ', 1)}`,
      writePlan(situation, { source, destination, cold, user, alternate, skip }),
    ]
  }),
}

const chooseOne = (resource: string): string =>
  `The source's identity is needed for ${resource}. To choose one, add ?profile=NAME to it.`

export const FAMILY_NOTICES: Notices<FamilyNotice<Problem>> = {
  NEW_STORE: ({ path, key }) =>
    `${basename(path)} will be a new store. Without its ${key}, its passwords are lost.`,
  WRONG_STORE_KEY: ({ problem }, _, nested) => nested(problem)[0],
  STORE_NOT_READ: ({ problem }, _, nested) =>
    warning(nested(problem)[0], ...adviceOnRefusal(refusalBehind(problem))),
  JOURNAL_NOT_USED: ({ problem }, _, nested) => warning(...nested(problem)),
  ONLY_IN_JOURNAL: () =>
    warning("the store doesn't have this rotation. Only this host's journal says this."),
  NO_CHECKPOINT: () =>
    warning(
      "the last run left no checkpoint in the store. Only this host's journal says what it did.",
    ),
  CLONE_NOT_INCLUDED: (clone) => `${showCluster(clone)} is also a clone, and isn't included.`,
  LEAVES_BEHIND: ({ clusterId }) => warning(`this rotation leaves ${clusterId} behind.`),
  PLAN_ONLY: () => "Logins and the store weren't checked. To check them, add --admin and --store.",
  DISCARDS_PENDING: () => 'The pending rotation in the store is discarded first, if there is one.',
  AWAITING_START: () => 'Waiting for a rotation that is about to start.',
  MORE_STORE_WARNINGS: ({ count }) => warning(`${count} more warnings about secrets aren't shown`),
  TAKING_OVER: ({ owner: { pid, user, host, since } }) =>
    `Process ${pid} of ${user}@${host} has had this rotation since ${formatTime(since)}, and may still be running.`,
  AWAITS_LAST_ROTATION: ({ until }) =>
    [
      `Waiting ${formatDuration(Math.max(0, Date.parse(until) - Date.now()))} (until ${formatTime(until)}): a command of the last`,
      'rotation may still reach an HSM. Nothing has changed yet, and Ctrl-C cancels.',
    ].join('\n'),
  RECORD_LEFT: ({ problem }, _, nested) =>
    warning(
      `the rotation has ended, but its record wasn't removed: ${nested(problem)[0]}\nThe next command that writes removes it.`,
    ),
  LEFT_PAUSED: ({ until }) =>
    until === null
      ? '--due leaves this rotation as it is until an operator continues it.'
      : `--due leaves this rotation as it is until ${formatTime(until)}, because it has tried so often.`,
  SCHEDULE_ON_HOLD: ({ at }, { line }) =>
    warning(
      `the last rotation was rolled back on ${formatDay(at)}\n--due won't start the next one.`,
      rotateByHand(line),
    ),
  HOOK_DROPPED: ({ hook }) => warning(`an earlier run had --${hook}, and this one doesn't.`),
  WOULD_SWITCH_BACK: ({ user }) => `Dry run: rollback would switch back to ${user}.`,
  WATCHING: ({ rotationId }) => `Watching ${rotationId}. Ctrl-C doesn't stop the rotation.`,
}

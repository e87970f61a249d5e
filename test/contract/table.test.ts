import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import {
  type CLI_SWITCHES,
  CMU_SWITCHES,
  SWITCHES,
  type Switches,
} from '../../src/simulator/switches.js'
import { projectPath } from '../helpers/lockstep.js'
import { CLI_BELIEFS, REPLICA_BELIEFS } from './beliefs/index.js'
import { isAwsEndpoint, RESULT, type Result, seenOn } from './result.js'

const BELIEFS = [...CLI_BELIEFS, ...REPLICA_BELIEFS]

/** These say nothing about CloudHSM CLI or replicas. */
const OTHER_SWITCHES: readonly Exclude<keyof Switches, keyof typeof CLI_SWITCHES>[] = [
  // CMU, which no longer works on AWS
  'syncUserExisting',
  'syncUserMatches',
  'loginWithoutSecondFactor',
  // The setup of a test
  'posesAsAws',
  'ownerCertificateChecked',
  'addedHsmUsers',
  // Quotas, and creating HSMs
  'secretVersionsOverQuota',
  'hsmQuota',
  'provisionMs',
  'startingClusterState',
  'createsHsmsAtOnce',
  'restoresDeletedBackup',
]

test('every switch of CloudHSM CLI and of replicas has a belief in test/contract/beliefs', () => {
  const covered = [
    ...BELIEFS.map((belief) => belief.switch),
    ...OTHER_SWITCHES,
    ...Object.keys(CMU_SWITCHES),
  ]
  expect(Object.keys(SWITCHES).filter((name) => !covered.includes(name))).toEqual([])
})

test('docs/utilities.md has each belief with its switch, and where the results have seen it', () => {
  const read = (path: string) => readFileSync(projectPath(path), 'utf8')
  const results = readdirSync(projectPath('test/contract/results'))
    .filter((name) => name.endsWith('.json'))
    .sort()
    .map((name) => RESULT.parse(JSON.parse(read(`test/contract/results/${name}`))))
  const tables = [...read('docs/utilities.md').matchAll(/^\| Belief .*\n.*\n((?:\|.*\n)+)/gm)]
  const rows = tables
    .flatMap(([, body = '']) => body.trim().split('\n'))
    .map((row) => row.split('|').map((cell) => cell.trim()))
  expect(rows.map((cells) => [cells[1], cells.at(-3), cells.at(-2)])).toEqual(
    BELIEFS.map(({ name, switch: key }) => [name, key ? `\`${key}\`` : '', seenOn(name, results)]),
  )
})

test.each([
  ['aws', 'held', 'VERSION, TYPE, DATE'],
  ['aws', 'not held', "**didn't hold** on VERSION, TYPE, DATE"],
  ['aws', 'skipped', 'never'],
  ['aws', 'unsettled', 'never'],
  ['rehearsal', 'held', 'never'],
] as const)('a result of %s with "%s" is seen on: %s', (against, outcome, cell) => {
  const result: Result = {
    against,
    date: 'DATE',
    lockstep: '',
    cluster: { cliVersion: 'VERSION', hsmType: 'TYPE' },
    beliefs: [{ belief: 'A', about: 'cloudhsm-cli', outcome }],
  }
  expect(seenOn('A', [result])).toBe(cell)
})

test("only an endpoint with one of AWS's names counts as AWS", () => {
  const own = 'https://vpce-1.secretsmanager.us-east-1.vpce.amazonaws.com'
  const others = ['http://127.0.0.1:1', 'https://localhost', 'https://a.amazonaws.com.example']
  expect([own, ...others].filter(isAwsEndpoint)).toEqual([own])
})

import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'

type Values = string | readonly string[]

interface Statement {
  readonly Action: readonly string[]
  readonly Condition: Readonly<Record<string, Readonly<Record<string, Values>>>>
}

const page = readFileSync(new URL('../../../docs/secrets-manager.md', import.meta.url), 'utf8')
const statements: Statement[] = JSON.parse(
  /^\{\n {2}"Version".*?^\}/ms.exec(page)?.[0] ?? '',
).Statement

/**
 * A negated operator is also true if the request lacks the key. Source: IAM User Guide, condition
 * operators.
 */
const OPERATORS: Readonly<Record<string, (actual: string | undefined, value: Values) => boolean>> =
  {
    ArnNotEquals: (actual, values) => [values].flat().every((value) => actual !== value),
    StringNotEquals: (actual, value) => actual !== value,
    Null: (actual, value) => String(actual === undefined) === value,
  }

const isDenied = (
  role: string,
  action: string,
  keys: Readonly<Record<string, string>>,
): boolean => {
  const request: Record<string, string> = {
    'aws:PrincipalArn': `arn:aws:iam::111122223333:role/${role}`,
  }
  for (const [key, value] of Object.entries(keys)) request[`secretsmanager:${key}`] = value
  const holds = ([operator, values]: [string, Readonly<Record<string, Values>>]) =>
    Object.entries(values).every(([key, value]) => OPERATORS[operator]?.(request[key], value))
  return statements.some(
    ({ Action, Condition }) =>
      Action.includes(`secretsmanager:${action}`) && Object.entries(Condition).every(holds),
  )
}

test.each<[string, Record<string, string>, boolean]>([
  ['GetSecretValue', {}, false],
  ['GetSecretValue', { VersionStage: 'AWSCURRENT' }, false],
  ['GetSecretValue', { VersionStage: 'AWSCURRENT', VersionId: 'v1' }, false],
  ['GetSecretValue', { VersionStage: 'LOCKSTEP_STATE' }, true],
  ['GetSecretValue', { VersionId: 'v1' }, true],
  ['PutSecretValue', {}, true],
  ['UpdateSecretVersionStage', { VersionStage: 'AWSCURRENT' }, true],
])('the resource policy allows lockstep %s with %j; that it denies an application is %s', (action, keys, denied) => {
  expect([isDenied('lockstep', action, keys), isDenied('application', action, keys)]).toEqual([
    false,
    denied,
  ])
  expect(isDenied('lockstep-dr', action, keys)).toBe(false)
  expect(isDenied('lockstep-check', action, keys)).toBe(action !== 'GetSecretValue')
})

import type { AwsProblem } from '../../common/problems/aws.js'
import { guessRegion } from './aws-failures.js'
import { formatFault } from './file-faults.js'
import { type Rows, usage } from './row.js'

const ACCOUNTS_FORMAT = 'The format is accounts: [{profile, regions, roleArn, externalId}].'

export const AWS_ROWS: Rows<AwsProblem> = {
  BAD_REGION: usage("A text isn't the name of a Region", ({ text, origin }, situation) => {
    const where = 'source' in origin ? origin.source : situation.setting(origin.setting)
    const advice = 'Use a name such as eu-west-1.'
    if (text === null) return [`invalid Region in ${where}`, advice]
    return [`invalid Region "${text}" in ${where}`, ...guessRegion(text), advice]
  }),
  BAD_ENDPOINT_URL: usage("An AWS endpoint isn't an HTTP URL, or has a login", () => [
    'invalid AWS endpoint',
    'Use an http or https URL without a user name or password.',
    "Check --endpoint-url, the AWS_ENDPOINT_URL variables, and the profile's endpoint_url.",
  ]),
  REGION_UNKNOWN: usage('Nothing says which Region has a secret', ({ secretId }) => [
    `can't tell which Region has the secret ${secretId}`,
    "Use the secret's ARN, name the family, or add one --region.",
    "lockstep doesn't use AWS_REGION for this, because it differs between hosts.",
  ]),
  ACCOUNTS_UNREADABLE: usage("The accounts file can't be read", ({ file, fault }, situation) => [
    `the accounts file ${file} ${formatFault(fault)}`,
    `Check ${situation.setting('accounts')}.`,
  ]),
  BAD_ACCOUNTS: usage("The accounts file isn't valid", {
    yaml: ({ file, message }) => [`invalid YAML in ${file}`, `${message}.`, ACCOUNTS_FORMAT],
    schema: ({ file, path, value, message }) => {
      const field = path || 'content'
      const what = value === null ? field : `${field} ${value}`
      return [`invalid ${what} in ${file}`, `${message}.`, ACCOUNTS_FORMAT]
    },
  }),
}

import { expect, test } from '@jest/globals'
import { parseAdminMfa, parseApprover, parseUserMfa } from '../../../src/approvals/signer-form.js'
import { wordsOf } from '../../../src/cli/options/typed-flags.js'
import { parseNotifyForm } from '../../../src/notifications/notify-form.js'
import { parseDestination } from '../../../src/store/copy-password.js'
import { parseStoreForm } from '../../../src/store/store-form.js'
import { operatorErrorOf, shownParts } from '../../helpers/errors.js'

const MISTYPED = [
  'comand:TEST-SECRET',
  'alice=comand:curl -H TEST-SECRET',
  'curl -H TEST-SECRET https://host',
]

test.each<[string, (text: string) => unknown]>([
  ['store', parseStoreForm],
  ['approver', parseApprover],
  ['admin-mfa', parseAdminMfa],
  ['user-mfa', parseUserMfa],
  ['notify', parseNotifyForm],
  ['to', parseDestination],
])('a mistyped command in --%s is in no error and no printed command', async (name, parse) => {
  for (const value of MISTYPED) {
    expect(shownParts(await operatorErrorOf(async () => parse(value)))).not.toContain('TEST-SECRET')
    expect(wordsOf([{ name, value }]).join(' ')).not.toContain('TEST-SECRET')
  }
})

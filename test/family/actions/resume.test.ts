import { expect, test } from '@jest/globals'
import { SignIn } from '../../../src/aws/sign-in/credentials.js'
import { takeOverRotation } from '../../../src/family/actions/resume.js'
import type { Host } from '../../../src/family/host.js'
import { scopeOf } from '../../../src/family/members.js'
import { openContext } from '../../../src/family/services/open-services.js'
import type { PendingRecord } from '../../../src/rotation/record/pending-record.js'
import type { Store } from '../../../src/store/store.js'
import { run } from '../../helpers/events.js'

const { record } = run() as { record: PendingRecord }

/** Resumes a rotation that no setting names, with consent in advance. */
const resumeUnnamed = (host: Host) =>
  takeOverRotation(
    openContext({}, host, new SignIn()),
    { confirmed: true },
    { command: 'resume', record, scope: scopeOf({}), store: {} as Store },
  )

test("consent in advance doesn't answer the question about a rotation's scope", async () => {
  const asked: string[] = []
  const confirm: Host['confirm'] = async ({ about }) => {
    asked.push(about)
    return false
  }
  await expect(resumeUnnamed({ confirm })).rejects.toMatchObject({ code: 'DECLINED' })
  expect(asked).toEqual(['scope'])
  await expect(resumeUnnamed({})).rejects.toMatchObject({ code: 'SCOPE_NOT_CONFIRMED' })
})

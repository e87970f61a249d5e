import { randomBytes } from 'node:crypto'
import { describe, expect, test } from '@jest/globals'
import * as z from 'zod'
import { SWITCHES } from '../../../src/simulator/core/switches.js'
import { type HsmRules, SimulatedHsm } from '../../../src/simulator/hsm/hsm.js'
import { requiredApprovals } from '../../../src/simulator/hsm/quorum.js'
import { extractMaskedUser, insertMaskedUser } from '../../../src/simulator/hsm/replication.js'
import type { HsmReply } from '../../../src/simulator/hsm/status.js'
import {
  hashPassword,
  type PasswordHash,
  type Session,
  type User,
  type UserType,
} from '../../../src/simulator/hsm/user.js'
import {
  changePassword,
  createUser,
  deleteUser,
} from '../../../src/simulator/hsm/user-management.js'

const DEFAULTS: HsmRules = { ...z.object(SWITCHES).parse({}), lockoutLimit: 5 }
const FAMILY_KEY = randomBytes(32)

function user(id: number, type: UserType, name: string, password: string | null): User {
  return {
    id,
    type,
    name,
    password: password === null ? null : hashPassword(password),
    mofnPubKey: false,
    mfa: false,
    failures: 0,
    locked: false,
  }
}

function hsmWith(
  change: Partial<HsmRules> = {},
  users: readonly User[] = USERS,
  key = FAMILY_KEY,
): SimulatedHsm {
  return new SimulatedHsm(key, { ...DEFAULTS, ...change }, users)
}

const USERS = [
  user(1, 'CO', 'admin', 'TEST-officer-1'),
  user(2, 'AU', 'app_user', null),
  user(3, 'CU', 'app_crypto', 'TEST-old-1'),
  user(4, 'CU', 'app_batch', 'TEST-old-2'),
]

/** Splits `TYPE:name`. It doesn't validate the type, so that tests can send a wrong one. */
function parseUser(text: string) {
  const [type = '', name = ''] = text.split(':')
  return { type, name }
}

function withPassword(text: string, password: string) {
  return { ...parseUser(text), password }
}

function openAdminSession(hsm: SimulatedHsm): Session {
  const session = hsm.openSession()
  expect(hsm.login(session, withPassword('CO:admin', 'TEST-officer-1')).ok).toBe(true)
  return session
}

function outcomeOf(reply: HsmReply<object>): string {
  return reply.ok ? 'done' : reply.status.text
}

function getUser(hsm: SimulatedHsm, name: string): User {
  const found = hsm.users.find((entry) => entry.name === name)
  if (!found) throw new Error(`no user ${name}`)
  return found
}

describe('logins', () => {
  test('stale clients lock a user after the first login with a new password', () => {
    const hsm = hsmWith()
    function logIn(password: string) {
      return hsm.login(hsm.openSession(), withPassword('CU:app_crypto', password)).ok
    }
    hsm.conditions.staleClients.set(
      'CU:app_crypto',
      getUser(hsm, 'app_crypto').password as PasswordHash,
    )
    expect(logIn('TEST-old-1')).toBe(true)
    expect(getUser(hsm, 'app_crypto').locked).toBe(false)
    const staleHsm = hsmWith()
    staleHsm.conditions.staleClients.set('CU:app_crypto', hashPassword('TEST-older-1'))
    expect(
      staleHsm.login(staleHsm.openSession(), withPassword('CU:app_crypto', 'TEST-old-1')).ok,
    ).toBe(true)
    expect(getUser(staleHsm, 'app_crypto').locked).toBe(true)
    expect(getUser(staleHsm, 'app_batch').locked).toBe(false)
  })

  test('a login ignores the case of the name, but not of the type', () => {
    const hsm = hsmWith()
    expect(
      outcomeOf(hsm.login(hsm.openSession(), withPassword('CU:APP_crypto', 'TEST-old-1'))),
    ).toBe('done')
    expect(
      outcomeOf(hsm.login(hsm.openSession(), withPassword('cu:app_crypto', 'TEST-old-1'))),
    ).toContain("doesn't exist")
    expect(
      outcomeOf(hsm.login(hsm.openSession(), withPassword('CO:app_crypto', 'TEST-old-1'))),
    ).toContain("doesn't exist")
  })

  test('the fifth failed login locks a user, even for the correct password', () => {
    const hsm = hsmWith()
    for (let attempt = 1; attempt <= 5; attempt += 1) {
      expect(
        outcomeOf(hsm.login(hsm.openSession(), withPassword('CU:app_crypto', 'TEST-wrong-1'))),
      ).toBe('HSM Error: RET_USER_LOGIN_FAILURE')
      expect(getUser(hsm, 'app_crypto')).toMatchObject({ failures: attempt, locked: attempt === 5 })
    }
    expect(
      outcomeOf(hsm.login(hsm.openSession(), withPassword('CU:app_crypto', 'TEST-old-1'))),
    ).toBe('HSM Error: RET_USER_LOGIN_FAILURE')
    expect(getUser(hsm, 'app_crypto')).toMatchObject({ failures: 5, locked: true })
  })

  test('a password change by an admin unlocks the user', () => {
    const hsm = hsmWith()
    hsm.setFailures(getUser(hsm, 'app_crypto'), 5)
    expect(
      outcomeOf(
        changePassword(hsm, openAdminSession(hsm), withPassword('CU:app_crypto', 'TEST-new-1')),
      ),
    ).toBe('done')
    expect(getUser(hsm, 'app_crypto')).toMatchObject({ failures: 0, locked: false })
    expect(
      outcomeOf(hsm.login(hsm.openSession(), withPassword('CU:app_crypto', 'TEST-new-1'))),
    ).toBe('done')
  })

  test.each([
    [true, 0],
    [false, 3],
  ])('with loginResetsFailures %s, a successful login leaves %i failures', (loginResetsFailures, remainingFailures) => {
    const hsm = hsmWith({ loginResetsFailures })
    hsm.setFailures(getUser(hsm, 'app_crypto'), 3)
    expect(
      outcomeOf(hsm.login(hsm.openSession(), withPassword('CU:app_crypto', 'TEST-old-1'))),
    ).toBe('done')
    expect(getUser(hsm, 'app_crypto').failures).toBe(remainingFailures)
  })

  test("checking a password doesn't count as a login", () => {
    const hsm = hsmWith()
    expect(hsm.matches(parseUser('CU:app_crypto'), 'TEST-wrong-1')).toBe(false)
    expect(hsm.matches(parseUser('CU:app_crypto'), 'TEST-old-1')).toBe(true)
    expect(hsm.matches(parseUser('CU:unknown'), 'TEST-old-1')).toBeNull()
    expect(getUser(hsm, 'app_crypto').failures).toBe(0)
    expect(hsm.logins.size).toBe(0)
  })

  test('a session counts until it logs out or closes', () => {
    const hsm = hsmWith()
    const [first, second] = [hsm.openSession(), hsm.openSession()]
    hsm.login(first, withPassword('CU:app_crypto', 'TEST-old-1'))
    hsm.login(second, withPassword('CU:app_crypto', 'TEST-old-1'))
    expect(hsm.sessionCount(getUser(hsm, 'app_crypto'))).toBe(2)
    hsm.logout(first)
    hsm.closeSession(second)
    expect(hsm.sessionCount(getUser(hsm, 'app_crypto'))).toBe(0)
  })
})

describe('password changes', () => {
  test("a user that isn't an admin can change only its own password", () => {
    const hsm = hsmWith()
    const session = hsm.openSession()
    expect(
      outcomeOf(changePassword(hsm, session, withPassword('CU:app_crypto', 'TEST-new-1'))),
    ).toContain('not permitted')
    hsm.login(session, withPassword('CU:app_crypto', 'TEST-old-1'))
    expect(
      outcomeOf(changePassword(hsm, session, withPassword('CU:app_batch', 'TEST-new-1'))),
    ).toContain('not permitted')
    expect(
      outcomeOf(changePassword(hsm, session, withPassword('CU:app_crypto', 'TEST-new-1'))),
    ).toBe('done')
  })

  test('an HSM refuses to change or delete a user that has any open session', () => {
    const hsm = hsmWith()
    const session = openAdminSession(hsm)
    const refusal = 'HSM Error: Deletion or Changing password of a logged in User is denied'
    hsm.conditions.applicationSessions.set('CU:app_batch', 1)
    hsm.login(hsm.openSession(), withPassword('CU:app_crypto', 'TEST-old-1'))
    expect(
      outcomeOf(changePassword(hsm, session, withPassword('CU:app_batch', 'TEST-new-1'))),
    ).toBe(refusal)
    expect(
      outcomeOf(changePassword(hsm, session, withPassword('CU:app_crypto', 'TEST-new-1'))),
    ).toBe(refusal)
    expect(outcomeOf(deleteUser(hsm, session, parseUser('CU:app_crypto')))).toBe(refusal)
    expect(hsm.matches(parseUser('CU:app_crypto'), 'TEST-old-1')).toBe(true)
  })

  test.each([
    'TEST-1',
    'TEST-0123456789-0123456789-012345',
  ])('an HSM rejects the password "%s" for its length', (password) => {
    const hsm = hsmWith()
    expect(
      outcomeOf(
        changePassword(hsm, openAdminSession(hsm), withPassword('CU:app_crypto', password)),
      ),
    ).toBe('min pswd len 7 and max pswd len 32')
  })

  test('a password change drops MFA and quorum keys, and activates the first admin', () => {
    const hsm = hsmWith({}, [
      { ...user(1, 'PRECO', 'admin', 'password'), mofnPubKey: true, mfa: true },
      user(2, 'AU', 'app_user', null),
    ])
    const session = hsm.openSession()
    session.user = getUser(hsm, 'admin') ?? null
    expect(
      outcomeOf(changePassword(hsm, session, withPassword('PRECO:admin', 'TEST-officer-9'))),
    ).toBe('done')
    expect(getUser(hsm, 'admin')).toMatchObject({
      id: 1,
      type: 'CO',
      mofnPubKey: false,
      mfa: false,
    })
  })

  test("CMU's login without the second factor counts as a failed one", () => {
    const hsm = hsmWith({}, [{ ...user(1, 'CO', 'admin', 'password'), mfa: true }])
    expect(hsm.login(hsm.openSession(), withPassword('CO:admin', 'password')).ok).toBe(false)
    expect(getUser(hsm, 'admin')?.failures).toBe(1)
  })

  test('with a quorum, user management needs approvals, except for your own password', () => {
    const hsm = hsmWith()
    const session = openAdminSession(hsm)
    hsm.conditions.quorum = 2
    expect(
      outcomeOf(changePassword(hsm, session, withPassword('CU:app_crypto', 'TEST-new-1'))),
    ).toBe('RET_MXN_AUTH_FAILED')
    expect(outcomeOf(createUser(hsm, session, withPassword('CU:joe', 'TEST-joe-1')))).toBe(
      'RET_MXN_AUTH_FAILED',
    )
    expect(outcomeOf(deleteUser(hsm, session, parseUser('CU:app_crypto')))).toBe(
      'RET_MXN_AUTH_FAILED',
    )
    expect(
      outcomeOf(changePassword(hsm, session, withPassword('CO:admin', 'TEST-officer-9'))),
    ).toBe('done')
    expect(requiredApprovals(hsm, 3)).toBe(2)
    expect(requiredApprovals(hsm, 4)).toBe(0)
  })
})

describe('creating and deleting users', () => {
  test('a new user gets the next ID, and a deleted user is gone', () => {
    const hsm = hsmWith()
    const session = openAdminSession(hsm)
    expect(outcomeOf(createUser(hsm, session, withPassword('CU:joe', 'TEST-joe-1')))).toBe('done')
    expect(getUser(hsm, 'joe').id).toBe(5)
    expect(outcomeOf(deleteUser(hsm, session, parseUser('CU:app_crypto')))).toBe('done')
    expect(hsm.find(parseUser('CU:app_crypto'))).toBeUndefined()
  })

  test("AWS's appliance user can't be changed or deleted", () => {
    const hsm = hsmWith()
    const session = openAdminSession(hsm)
    expect(outcomeOf(changePassword(hsm, session, withPassword('AU:app_user', 'TEST-new-1')))).toBe(
      'HSM Error: Invalid User Type.',
    )
    expect(outcomeOf(deleteUser(hsm, session, parseUser('AU:app_user')))).toBe(
      'HSM Error: Invalid User Type.',
    )
  })
})

/** Copies a user as syncUser does. */
function sync(source: SimulatedHsm, destination: SimulatedHsm, userId: number): string {
  const extracted = extractMaskedUser(source, openAdminSession(source), userId)
  if (!extracted.ok) return extracted.status.text
  const session = openAdminSession(destination)
  const reply = insertMaskedUser(destination, session, extracted.object)
  destination.closeSession(session)
  return outcomeOf(reply)
}

/** Returns a source on which app_crypto has the new password. */
function changedSource(): SimulatedHsm {
  const hsm = hsmWith()
  expect(
    outcomeOf(
      changePassword(hsm, openAdminSession(hsm), withPassword('CU:app_crypto', 'TEST-new-1')),
    ),
  ).toBe('done')
  return hsm
}

describe('syncUser', () => {
  test('syncUser copies the password, but not the failed logins or the lock', () => {
    const destination = hsmWith()
    destination.setFailures(getUser(destination, 'app_crypto'), 5)
    expect(sync(changedSource(), destination, 3)).toBe('done')
    expect(destination.matches(parseUser('CU:app_crypto'), 'TEST-new-1')).toBe(true)
    expect(getUser(destination, 'app_crypto')).toMatchObject({ failures: 5, locked: true })
  })

  test('with syncResetsFailures, syncUser unlocks the user', () => {
    const destination = hsmWith({ syncResetsFailures: true })
    destination.setFailures(getUser(destination, 'app_crypto'), 5)
    expect(sync(changedSource(), destination, 3)).toBe('done')
    expect(getUser(destination, 'app_crypto')).toMatchObject({ failures: 0, locked: false })
  })

  test('syncUserExisting makes syncUser refuse or silently ignore an existing user', () => {
    const refusing = hsmWith({ syncUserExisting: 'refuse' })
    expect(sync(changedSource(), refusing, 3)).toBe(
      'HSM Error: user already created, unable to insert object',
    )
    const ignoring = hsmWith({ syncUserExisting: 'ignore' })
    expect(sync(changedSource(), ignoring, 3)).toBe('done')
    for (const hsm of [refusing, ignoring])
      expect(hsm.matches(parseUser('CU:app_crypto'), 'TEST-old-1')).toBe(true)
  })

  test('syncUser creates a missing user, even if it refuses existing ones', () => {
    const destination = hsmWith(
      { syncUserExisting: 'refuse' },
      USERS.filter(({ name }) => name !== 'app_crypto'),
    )
    expect(sync(changedSource(), destination, 3)).toBe('done')
    expect(getUser(destination, 'app_crypto').id).toBe(3)
    expect(destination.matches(parseUser('CU:app_crypto'), 'TEST-new-1')).toBe(true)
  })

  test('matching by ID, syncUser overwrites another user with that ID', () => {
    const destination = hsmWith({}, [
      user(1, 'CO', 'admin', 'TEST-officer-1'),
      user(3, 'CU', 'other_user', 'TEST-else-1'),
    ])
    expect(sync(changedSource(), destination, 3)).toBe('done')
    expect(destination.find(parseUser('CU:other_user'))).toBeUndefined()
    expect(destination.matches(parseUser('CU:app_crypto'), 'TEST-new-1')).toBe(true)
  })

  test('matching by ID, syncUser refuses to duplicate a name', () => {
    const swapped = [
      user(1, 'CO', 'admin', 'TEST-officer-1'),
      user(3, 'CU', 'app_batch', 'TEST-old-2'),
      user(4, 'CU', 'app_crypto', 'TEST-old-1'),
    ]
    const destination = hsmWith({}, swapped)
    expect(sync(changedSource(), destination, 3)).toContain('already created')
    expect(destination.matches(parseUser('CU:app_batch'), 'TEST-old-2')).toBe(true)
  })

  test("matching by name, syncUser keeps the destination's ID", () => {
    const destination = hsmWith({ syncUserMatches: 'name' }, [
      user(1, 'CO', 'admin', 'TEST-officer-1'),
      user(3, 'CU', 'app_batch', 'TEST-old-2'),
      user(4, 'CU', 'app_crypto', 'TEST-old-1'),
    ])
    expect(sync(changedSource(), destination, 3)).toBe('done')
    expect(getUser(destination, 'app_crypto').id).toBe(4)
    expect(destination.matches(parseUser('CU:app_batch'), 'TEST-old-2')).toBe(true)
    expect(destination.matches(parseUser('CU:app_crypto'), 'TEST-new-1')).toBe(true)
  })

  test('syncUser overwrites a logged-in user only if syncUserOntoLoggedIn allows it', () => {
    const denying = hsmWith()
    denying.conditions.applicationSessions.set('CU:app_crypto', 1)
    expect(sync(changedSource(), denying, 3)).toContain('logged in User is denied')
    const allowing = hsmWith({ syncUserOntoLoggedIn: 'allow' })
    allowing.conditions.applicationSessions.set('CU:app_crypto', 1)
    expect(sync(changedSource(), allowing, 3)).toBe('done')
  })

  test("a masked object is encrypted, and is rejected if it's damaged", () => {
    const source = changedSource()
    const extracted = extractMaskedUser(source, openAdminSession(source), 3)
    if (!extracted.ok) throw new Error('not extracted')
    const bytes = Buffer.from(extracted.object, 'base64')
    expect(bytes.toString('latin1')).not.toContain('app_crypto')
    bytes[bytes.length - 1] = (bytes.at(-1) ?? 0) ^ 1
    const destination = hsmWith()
    expect(
      outcomeOf(
        insertMaskedUser(destination, openAdminSession(destination), bytes.toString('base64')),
      ),
    ).toContain('cannot be opened')
    expect(
      outcomeOf(insertMaskedUser(destination, openAdminSession(destination), 'nonsense')),
    ).toContain('cannot be opened')
  })

  test('syncUser needs an admin at the source and at the destination', () => {
    const source = changedSource()
    expect(outcomeOf(extractMaskedUser(source, source.openSession(), 3))).toContain('not permitted')
    const extracted = extractMaskedUser(source, openAdminSession(source), 3)
    if (!extracted.ok) throw new Error('not extracted')
    const destination = hsmWith()
    expect(
      outcomeOf(insertMaskedUser(destination, destination.openSession(), extracted.object)),
    ).toContain('not permitted')
  })
})

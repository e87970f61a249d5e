import type { AdminsNotice, AdminsProblem } from '../../common/problems/admins.js'
import { formatList, formatMinute } from '../../common/text.js'
import { EXIT } from '../exit-codes.js'
import { toFailBack } from './dr-advice.js'
import { type Notices, type Rows, refused, step, usage, warning } from './row.js'

const FAIL_BACK_FIRST = 'The admins can only be rotated in all Regions. When all answer, fail back'

/** The problems of the two admins and their store. */
export const ADMINS_ROWS: Rows<AdminsProblem> = {
  BAD_ADMINS: usage("The settings don't allow two admins to change each other's password", {
    'same-admin': () => [
      'second-admin is the same as admin',
      "Choose another name. lockstep creates that admin if it's missing.",
    ],
    'several-admins': () => [
      'admin-store needs the same admin on every cluster',
      'Name one admin that all clusters have, without CLUSTER=.',
    ],
    'is-user': (_, situation) => [
      "an admin of admin-store can't also be a user of the family",
      step('Remove it from user. To change its password, run', situation.onAdmins('rotate admin')),
    ],
    'same-store': () => [
      "admin-store is the same as the applications' store",
      "Choose one that applications can't read, such as secretsmanager:{family}/admins/{user}.",
    ],
    'one-secret': () => [
      'admin-store needs one secret for each admin',
      'Put {user} into its name, as in secretsmanager:{family}/admins/{user}.',
    ],
    skip: () => [
      "a rotation of the admins can't skip anything\nAn HSM that missed it could refuse both admins. Other commands work meanwhile.",
      { text: 'When every HSM answers or is deleted, run', flags: { skip: false } },
    ],
  }),
  ADMIN_HAS_KEY: refused(
    'An admin whose password would change has MFA or a quorum key',
    ({ user, clusterId, key }) => [
      `${user} has ${key === 'mfa' ? 'MFA' : 'a quorum key'} on ${clusterId}\nA password change would remove it.`,
      "Give lockstep two admins without keys, or change this password with AWS's utility.",
    ],
  ),
  ADMINS_UNFINISHED: {
    meaning: "A rotation or repair of the admins hasn't ended",
    exitCode: EXIT.paused,
    say: ({ user, isRepair, needsFailback = false }, situation) => [
      `the ${isRepair ? 'repair' : 'rotation'} of the admins isn't finished for ${user}`,
      needsFailback && !isRepair && toFailBack(FAIL_BACK_FIRST, situation),
      step('Continue it', situation.onAdmins(isRepair ? 'repair' : 'rotate admin')),
    ],
  },
  ADMINS_BEHIND: refused(
    'A cluster has missed a change of the admins, or was added since',
    ({ clusterId }, situation) => [
      `${clusterId} may not have the admins' current passwords`,
      step('Set them there', situation.onAdmins('repair')),
    ],
  ),
  ADMIN_PASSWORD_NEEDED: refused(
    "A repair doesn't know the admin's password on a cluster, as after a restore",
    ({ user, clusterId, wasRefused, backupAt }, situation) => {
      const file = `file:admin-password-${clusterId}`
      const others = situation.typed('admin-password').filter((one) => !one.includes(clusterId))
      // A repair would skip the Region that a failback takes back.
      const again = situation.isRecovery ? situation.retryCommand : 'repair'
      const at = backupAt ?? 'YYYY-MM-DD'
      return [
        wasRefused
          ? `${clusterId} has rejected the login of ${user}\nlockstep tries no other password by itself, because failed logins lock the admin.`
          : `admin-store doesn't say which password ${user} has on ${clusterId}`,
        step(
          backupAt === null
            ? 'If it was restored from a backup, copy the password of that day'
            : `It was created from a backup of ${formatMinute(backupAt)}. Copy the password of that time`,
          situation.adminPassword({ at, to: file, force: true }),
        ),
        step(
          'Then repair with it, and delete the file',
          situation.command(again, {
            'admin-password': [...others, `${clusterId}=${file}`],
            retry: true,
          }),
        ),
        wasRefused &&
          step(
            "Or, if either admin has the store's password there",
            situation.command(again, { 'admin-password': others, retry: true }),
          ),
      ]
    },
  ),
  ADMIN_RECORD_UNUSABLE: refused(
    "The record in admin-store is damaged, or doesn't fit the family",
    ({ user, needsFailback = false }, situation) => [
      `the record of a change of ${user} can't be continued\nIt's damaged, or has other clusters than the family.`,
      "If you haven't changed the family, find out who can write admin-store.",
      needsFailback && toFailBack(FAIL_BACK_FIRST, situation),
      step(
        'Replace it by a new rotation',
        situation.onAdmins('rotate admin', { 'discard-pending': true }),
      ),
    ],
  ),
  ADMIN_NOT_STORED: refused('admin-store has no password for the admin', ({ user }, situation) => [
    `admin-store has no password for ${user}`,
    step('It gets those of admin and second-admin from', situation.onAdmins('rotate admin')),
  ]),
  BAD_DATE: usage("`--at` isn't a date", () => [
    "--at isn't a date",
    'Write it in UTC, as 2026-09-30 or 2026-09-30T14:05:00Z.',
  ]),
}

/** The lines between the runs that change the admins. */
export const ADMINS_NOTICES: Notices<AdminsNotice> = {
  CHANGING_ADMIN: ({ user, by, isRepair }) =>
    `${by} gives ${user} ${isRepair ? 'its current' : 'a new'} password:`,
  ADMINS_REPAIRED: () => 'The users come next:',
  TRYING_SECOND_ADMIN: ({ user, by, clusterIds }) =>
    `${user} can't log in to ${formatList(clusterIds)}, so lockstep tries ${by}:`,
  ADMINS_NOT_REPAIRED: ({ needsFailback }, situation) =>
    warning(
      "the rotation of the admins isn't finished, so this repairs only the users",
      step(
        needsFailback ? 'Continue it after the failback' : 'Continue it afterward',
        situation.onAdmins('rotate admin'),
      ),
    ),
}

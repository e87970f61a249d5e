import { lchown, symlink } from 'node:fs/promises'
import { test } from '@jest/globals'

/** A user ID that no account has. */
export const OTHER_UID = 61_002

/** Only root can give a file to another account. */
export const testAsRoot = (process.geteuid?.() === 0 ? test : test.skip) as typeof test

export const giveAway = (path: string): Promise<void> => lchown(path, OTHER_UID, OTHER_UID)

/** Creates a link as another account would. */
export const plantLink = async (target: string, path: string): Promise<void> => {
  await symlink(target, path)
  await giveAway(path)
}

import * as childProcess from 'node:child_process'
import * as fs from 'node:fs/promises'
import { join } from 'node:path'
import * as util from 'node:util'
import { afterEach, describe, expect, jest, test } from '@jest/globals'
import { Secret } from '../../src/common/secret.js'
import { errorOf } from '../helpers/errors.js'
import { isInstalled, isRoot } from '../helpers/installed.js'
import { stepText } from '../helpers/screens.js'
import { tempFolders } from '../helpers/temp-folder.js'

const statfs = jest.fn((path: string): Promise<{ type: number }> => fs.statfs(path))
const runLs = jest.fn(util.promisify(childProcess.execFile))
jest.unstable_mockModule('node:fs/promises', () => ({ ...fs, statfs }))
jest.unstable_mockModule('node:child_process', () => ({
  execFile: Object.assign(jest.fn(), { [util.promisify.custom]: runLs }),
}))
const { writePasswordFile } = await import('../../src/users/password-file.js')

const PASSWORD = new Secret('TEST-one')
const newFolder = tempFolders()
const asRoot = isRoot("password files among other accounts' files") ? describe : describe.skip
const withAcls = isInstalled('setfacl', 'password files with ACLs') ? describe : describe.skip

/**
 * Each scene is a script that runs in an empty folder, with umask 077. In it, 2001 is a stranger,
 * 3000 is the stranger's group, and 2002 is the application's account and group.
 */
type Scene = [name: string, script: string, path: string]
type RefusedScene = [...Scene, reason: string]

afterEach(() => {
  jest.restoreAllMocks()
})

describe('a password file', () => {
  test.each<Scene>([
    ['in a private folder', 'mkdir a', 'a/pin'],
    ['in a folder like /tmp', 'mkdir -m 1777 a', 'a/pin'],
    ['in a home folder with umask 002', 'mkdir -m 775 a a/b', 'a/b/pin'],
    ["in Kubernetes' emptyDir", 'mkdir -m 777 a', 'a/pin'],
    ['below an emptyDir with fsGroup', 'mkdir -m 2777 a; mkdir a/b', 'a/b/pin'],
    ['behind a link like /var/run', 'mkdir run var; ln -s ../run var/run', 'var/run/pin'],
    ['behind an absolute link', 'mkdir a; ln -s "$PWD/a" link', 'link/pin'],
  ])('%s is created private, and can be replaced', expectCreated)

  test.each<Scene>([
    ['that is read-only', 'touch pin; chmod 400 pin', 'pin'],
    ['that its group can read', 'touch pin; chmod 640 pin', 'pin'],
  ])('%s keeps its mode', expectReplaced)

  test.each<RefusedScene>([
    ['that every account can read', 'touch pin; chmod 644 pin', 'pin', 'open to every account'],
    ['that is a link', 'touch a; ln -s a pin', 'pin', 'is a link'],
    ['that is a state', 'echo age-encryption.org/v1 > pin', 'pin', 'may be a state'],
    ['in a missing folder', '', 'a/pin', 'no such file'],
    ['behind a loop of links', 'ln -s a a', 'a/pin', 'too many links'],
    [
      'that its group can read, in a sticky folder',
      'mkdir -m 1777 a; touch a/pin; chmod 640 a/pin',
      'a/pin',
      'may have put it there',
    ],
    [
      'that its group can read, far below a folder that a group can write',
      'mkdir -m 775 a; mkdir -p a/b/c; touch a/b/c/pin; chmod 640 a/b/c/pin',
      'a/b/c/pin',
      'may have put it there',
    ],
    [
      'behind a link that leads through a link in a shared folder',
      'mkdir -m 1777 tmp; mkdir a; ln -s ../a tmp/second; ln -s tmp/second first',
      'first/pin',
      'moved the link',
    ],
  ])('%s is refused', expectRefused)

  test("isn't readable through a hard link to the old file", async () => {
    const folder = await prepare('echo old > pin; ln pin kept')
    await writePasswordFile(join(folder, 'pin'), PASSWORD)
    expect(await fs.readFile(join(folder, 'kept'), 'utf8')).toBe('old\n')
  })

  test('stays in the checked folder if a link takes its place', async () => {
    const folder = await prepare('mkdir -m 777 a; mkdir a/b private; echo old > private/pin')
    statfs.mockImplementationOnce(async (path) => {
      shell('mv a/b a/moved; ln -s ../private a/b', folder)
      return fs.statfs(path)
    })
    await writePasswordFile(join(folder, 'a/b/pin'), PASSWORD)
    expect(await fs.readFile(join(folder, 'private/pin'), 'utf8')).toBe('old\n')
    expect(await hasPassword(join(folder, 'a/moved/pin'))).toBe(true)
  })

  test('is refused on NFS', async () => {
    statfs.mockResolvedValueOnce({ type: 0x6969 })
    await expectRefused('', '', 'pin', 'on NFS')
  })

  test("that its group can read is refused if ls can't show ACLs", async () => {
    runLs.mockRejectedValueOnce(new Error('unrecognized option'))
    await expectRefused('', 'touch pin; chmod 640 pin', 'pin', "can't tell whether")
  })

  test("is refused if this account can't keep its mode", async () => {
    jest.spyOn(await fileHandlePrototype(), 'chmod').mockRejectedValue({ code: 'EPERM' })
    await expectRefused('', 'touch pin; chmod 640 pin', 'pin', "can't keep the owner")
  })

  test('is refused if the file system ignores the mode of a new file', async () => {
    const prototype = await fileHandlePrototype()
    const { stat } = prototype
    jest.spyOn(prototype, 'stat').mockImplementation(async function (this: fs.FileHandle) {
      if ((await stat.call(this)).isFile()) await this.chmod(0o755)
      return stat.call(this)
    })
    await expectRefused('', '', 'pin', "can't keep a file private")
  })
})

asRoot('a password file that root writes', () => {
  test.each<Scene>([
    ["in an operator's folder", 'mkdir -m 775 a; chown 2001:2001 a', 'a/pin'],
    ["in a folder that gives it a stranger's group", 'install -d -m 2770 -g 3000 a', 'a/pin'],
  ])('%s is created private, and can be replaced', expectCreated)

  test.each<Scene>([
    ["that is the application's", 'install -m 400 -o 2002 /dev/null pin', 'pin'],
    ["that the application's group can read", 'install -m 640 -g 2002 /dev/null pin', 'pin'],
    [
      'in a folder that gives new files another group',
      'install -d -m 2750 -g 3000 a; install -m 640 -g 2002 /dev/null a/pin',
      'a/pin',
    ],
    [
      "in systemd's RuntimeDirectory",
      'mkdir run; ln -s run link; install -d -o 2002 run/a; install -m 600 -o 2002 /dev/null run/a/pin',
      'link/a/pin',
    ],
  ])('%s keeps its owner, group and mode', expectReplaced)

  test.each<RefusedScene>([
    [
      "over a stranger's file in /tmp",
      'mkdir -m 1777 tmp; touch tmp/pin; chown 2001 tmp/pin',
      'tmp/pin',
      'may have put it there',
    ],
    [
      "over a stranger's file in the stranger's folder in /tmp",
      'mkdir -m 1777 tmp; mkdir tmp/app; touch tmp/app/pin; chown -R 2001 tmp/app',
      'tmp/app/pin',
      'may have put it there',
    ],
    [
      "over a stranger's file in a group's sticky folder",
      'install -d -m 3770 -g 3000 team; touch team/pin; chown 2001 team/pin',
      'team/pin',
      'may have put it there',
    ],
    [
      "over a stranger's file in a folder that the stranger has made at home",
      'mkdir -p home/app; touch home/app/pin; chown -R 2001 home',
      'home/app/pin',
      'may have put it there',
    ],
    [
      "over a stranger's file in an application's folder that its group can write",
      'install -d -m 770 -o 2002 -g 3000 a; touch a/pin; chown 2001 a/pin',
      'a/pin',
      'may have put it there',
    ],
    [
      "through a stranger's link in /tmp",
      'mkdir -m 1777 tmp; mkdir a; touch a/pin; ln -s "$PWD/a" tmp/other; chown -h 2001 tmp/other',
      'tmp/other/pin',
      'moved the link',
    ],
    [
      "through a stranger's link in root's folder",
      'mkdir a; ln -s a link; chown -h 2001 link',
      'link/pin',
      'moved the link',
    ],
    [
      "through a link in the application's folder",
      'mkdir a; install -d -o 2002 app; ln -s ../a app/link',
      'app/link/pin',
      'moved the link',
    ],
  ])('%s is refused', expectRefused)

  test("over a stranger's file is refused if the working folder is the stranger's", async () => {
    const folder = await prepare('mkdir home; touch home/pin; chown -R 2001 home')
    jest.spyOn(process, 'cwd').mockReturnValue(join(folder, 'home'))
    const error = await errorOf(writePasswordFile(join(folder, 'home/pin'), PASSWORD))
    expect(error.message).toContain('may have put it there')
  })
})

withAcls('a password file', () => {
  test.each<RefusedScene>([
    ['with an ACL', 'touch pin; setfacl -m u:2002:r pin', 'pin', 'has an ACL'],
    [
      "that its group can read, if its folder's default ACL names a stranger,",
      'touch pin; chmod 640 pin; setfacl -dm u:2001:r .',
      'pin',
      'the default ACL',
    ],
    [
      'that its group can read, if an ACL lets a stranger write in its folder,',
      'touch pin; chmod 640 pin; setfacl -m u:2001:rwx .',
      'pin',
      'may have put it there',
    ],
  ])('%s is refused', expectRefused)

  test.each([
    ['new', ''],
    ['private', 'touch pin'],
  ])("that is %s isn't opened by its folder's default ACL", async (_, script) => {
    const folder = await prepare(`${script}\n setfacl -dm u:2001:r,g::r,o::r .`)
    await writePasswordFile(join(folder, 'pin'), PASSWORD)
    expect(shell('getfacl -n pin', folder)).toMatch(/^mask::---\nother::---$/m)
  })
})

async function expectCreated(_name: string, script: string, relative: string): Promise<void> {
  const path = join(await prepare(script), relative)
  for (const password of [new Secret('TEST-earlier'), PASSWORD]) {
    await writePasswordFile(path, password)
    const { uid, mode } = await fs.stat(path)
    expect([uid, mode & 0o7777]).toEqual([process.geteuid?.(), 0o600])
  }
  expect(await hasPassword(path)).toBe(true)
}

async function expectReplaced(_name: string, script: string, relative: string): Promise<void> {
  const path = join(await prepare(script), relative)
  const { uid, gid, mode } = await fs.stat(path)
  await writePasswordFile(path, PASSWORD)
  expect(await fs.stat(path)).toMatchObject({ uid, gid, mode })
  expect(await hasPassword(path)).toBe(true)
}

async function expectRefused(...[, script, relative, reason]: RefusedScene): Promise<void> {
  const folder = await prepare(script)
  const listAll = "find . ! -type d -printf '%p %i %s %m %U %G\\n' | sort"
  const before = shell(listAll, folder)
  const error = await errorOf(writePasswordFile(join(folder, relative), PASSWORD))
  expect([error.code, error.message]).toEqual(['FILE_UNUSABLE', expect.stringContaining(reason)])
  expect(stepText(error.remedy)).toContain('--to command:')
  expect(shell(listAll, folder)).toBe(before)
}

async function prepare(script: string): Promise<string> {
  const folder = await newFolder()
  shell(`umask 077; ${script}`, folder)
  return folder
}

function shell(script: string, cwd: string): string {
  return childProcess.execFileSync('/bin/bash', ['-ec', script], { cwd, encoding: 'utf8' })
}

async function hasPassword(path: string): Promise<boolean> {
  return (await fs.readFile(path, 'utf8')) === PASSWORD.reveal()
}

async function fileHandlePrototype(): Promise<fs.FileHandle> {
  await using handle = await fs.open('/')
  return Object.getPrototypeOf(handle)
}

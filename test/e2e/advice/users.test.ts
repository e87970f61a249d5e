import { expect, test } from '@jest/globals'
import { EU, EU_1, openSite, type Site, type SiteOptions, US, USER } from '../../helpers/site.js'
import { paste } from './scene.js'

interface UsersScene {
  readonly name: string
  readonly site?: SiteOptions
  /** Happens after the store got the old password. */
  readonly fault: string
  readonly command: string
  /**
   * The exit code of each printed command, in order, and the password that each HSM has afterward.
   */
  readonly results: readonly string[]
}

const MISSING = `missing-user --user ${USER} --region eu-west-1`
const OTHER_PASSWORD = `set-password --user ${USER} --region eu-west-1 --password file:OTHER`

const SCENES: readonly UsersScene[] = [
  { name: 'a missing user', fault: MISSING, command: 'list', results: ['6 old missing'] },
  {
    name: 'another password',
    fault: OTHER_PASSWORD,
    command: `sync --from ${US} --yes`,
    results: ['0 old old'],
  },
  {
    name: 'a missing user',
    fault: MISSING,
    command: `sync --from ${US} --dry-run`,
    results: ['0 old old'],
  },
  {
    name: 'a missing user',
    fault: MISSING,
    command: `sync --from ${US} --yes`,
    results: ['0 old old'],
  },
  {
    name: 'the wrong source',
    fault: MISSING,
    command: `sync --from ${EU} --yes`,
    results: ['0 old old'],
  },
  {
    name: 'an HSM as --to',
    fault: MISSING,
    command: `sync --from ${US} --to ${EU_1}`,
    results: ['0 old old'],
  },
]

/** Writes `lockstep.yaml`, and a store with the old password. */
const createFamily = async (site: Site): Promise<void> => {
  const flags = [...site.clusterFlags, ...site.resumeFlags].map((flag) => flag.slice(2).split('='))
  const payments = { ...Object.fromEntries(flags), user: USER }
  await site.write('lockstep.yaml', JSON.stringify({ version: 1, families: { payments } }))
  await site.start(['--pause-before=source'])
  await site.rollback()
  // Without a terminal, a check logs in only on a prepared host.
  await site.run(['doctor'])
}

test.concurrent.each(
  SCENES.flatMap((scene) => scene.results.map((result, index) => ({ ...scene, result, index }))),
)('after $name, command $index that users $command prints leads to $result', async ({
  site: options,
  fault,
  command,
  results,
  result,
  index,
}) => {
  await using site = await openSite(options)
  await createFamily(site)
  await site.fault(fault.replace('OTHER', await site.write('other', 'TEST-other-1')))
  const [name = '', ...flags] = command.split(' ')
  const user = name === 'sync' ? ['--user', USER] : []
  const { stdout, stderr } = await site.run(['users', name, 'payments', ...user, ...flags])
  const commands = `${stdout}${stderr}`.match(/(?<=^ {2})lockstep .*/gm) ?? []
  expect(commands).toHaveLength(results.length)

  const { exitCode, screen } = await paste(site, commands[index] ?? '')
  expect([`${exitCode} ${await site.passwords()}`, screen]).toEqual([result, screen])
})

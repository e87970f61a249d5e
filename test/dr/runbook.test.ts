import { readdirSync, readFileSync } from 'node:fs'
import { describe, expect, jest, test } from '@jest/globals'
import Mustache from 'mustache'
import { renderRunbookPage } from '../../src/cli/views/runbook-page.js'
import { NO_GLOBAL_FLAGS } from '../../src/core/steps/global-flags.js'
import { buildRunbook } from '../../src/dr/runbook.js'
import type { FamilyContext } from '../../src/family/context/family.js'
import type { ClusterSettings, FamilySettings } from '../../src/family/settings/settings.js'
import { expectScreen } from '../assertions/screens.js'
import { projectPath } from '../harness/project.js'
import { AP, EU, settingsOf, US, USER } from '../world/layout.js'
import { manyFamilies } from '../world/many-families.js'
import { World } from '../world/world.js'
import { operateFleet, type Standbys } from './fleet-operator.js'
import { COLD, TWO_BY_TWO } from './outage-steps.js'

function runbookOf(family: FamilyContext): Promise<string> {
  return buildRunbook([family], { isAll: false, globalFlags: NO_GLOBAL_FLAGS })
}

/** How a family differs from the others on the same clusters. `access` applies to each cluster. */
type Difference = Partial<FamilySettings> & { access?: Partial<ClusterSettings> }

const SOURCE_AND_COLD = [
  { region: US, hsms: 1 },
  { region: EU, hsms: 0 },
]
const [SOURCE, STANDBY] = settingsOf({ clusters: SOURCE_AND_COLD }).members.map(
  ({ clusterId }) => clusterId,
)
const HOOKS = { 'before-change': 'stop', 'after-change': 'start' }
const SIGNERS = {
  approvers: [{ name: 'ann', publicKey: 'ann.pub', kind: 'dir', value: 'ann' }],
  adminMfa: [],
} as const
const OWN_SECRET = { kind: 'secretsmanager', value: 'admin/own' } as const

/** Families on the same clusters, of which some have the same settings, and none has all. */
const MIXED: Record<string, Difference> = {
  a: { hooks: HOOKS, signers: SIGNERS },
  b: { hooks: HOOKS, signers: SIGNERS, access: { profile: 'other' } },
  c: { utility: 'cmu', state: { kind: 'file', value: '/srv/c' } },
  d: { state: { kind: 'file', value: '/srv/d' }, adminState: { kind: 'file', value: '/srv/e' } },
  e: {
    alternate: true,
    access: { admin: { type: 'CO', name: 'boss' }, adminPassword: OWN_SECRET },
  },
}

describe('dr runbook', () => {
  test('the runbook restores in a Region that has only backups, and can be written in an outage', async () => {
    const world = new World(COLD)
    world.setLost(US)
    const markdown = await world.run(runbookOf)
    expectScreen('runbook.md', markdown)
    expectScreen(
      'runbook.html',
      /<main>.*?<hr>/s.exec(
        renderRunbookPage(['payments'], markdown, '2026-12-02T03:15:00Z'),
      )?.[0] ?? '',
    )
  })

  test('the first page says how to start a cold Region that is not the last one left', async () => {
    const clusters = [US, EU, AP].map((region) => ({ region, hsms: region === AP ? 0 : 1 }))
    const [firstPage] = (await new World({ clusters }).run(runbookOf)).split('\n---\n')
    expect(firstPage).toContain('If you need a cold Region')
    // That would leave the running standby's keys behind.
    expect(firstPage).not.toContain('without a route')
  })

  test('the runbook of one family with a warm standby has nothing about other setups', async () => {
    const runbook = await new World({ clusters: TWO_BY_TWO }).run(runbookOf)
    expect(runbook).toContain('Create a cluster from a backup')
    // A cluster that is created to recover keys is listed under the setting `cold`.
    expect(runbook).not.toMatch(
      /cold(?!`)|peering|families|(each|every|a) family|other user|second Region/i,
    )
  })

  test('the runbook leaves out the keys only of a family that may lack peering', async () => {
    const clusters = [...TWO_BY_TWO, { region: AP, hsms: 0 }]
    const { world, open } = manyFamilies({ cards: [0, 1], ledger: [0, 2] }, { clusters })
    const runbook = await runbookOfAll({ world, open, names: ['cards', 'ledger'] })
    expect(runbook.split('\n---\n')[0]).toContain(`dr failover ledger --lost ${US} --start ${AP}`)
    expect(new Set(runbook.match(/dr failback \S+ --no-keys/g))).toEqual(
      new Set(['dr failback ledger --no-keys']),
    )
  })

  test('the first page and the drill name the role for recovery if the clusters have roles', async () => {
    const world = worldWithRole()
    const parts = (await world.run(runbookOf)).split('\n## ')
    for (const part of [parts[1], parts.at(-1)])
      expect(part).toContain('--role-name lockstep-recovery')
  })

  test('both failbacks on another host warn of an outdated state folder', async () => {
    const runbook = await new World(COLD).run((family) => {
      const settings = { ...family.settings, state: { kind: 'file', value: '/srv/state' } }
      return runbookOf(Object.assign(family, { settings }))
    })
    expect(runbook.match(/`\/srv\/state`, but \*\*an outdated copy/g)).toHaveLength(2)
  })

  test("the runbook of a family with CMU has that utility's commands", async () => {
    const runbook = await new World({ utility: 'cmu' }).run(runbookOf)
    expect(runbook).toContain(`changePswd CU ${USER} -hpswd`)
    expect(runbook).not.toMatch(/cloudhsm-cli|--keys/)
  })

  test.each([
    ['cmu', 'subnets and Client SDK 5', true],
    ['cloudhsm-cli', 'only subnets', false],
  ] as const)('with %s, a Region with only backups is said to need %s', async (utility, _, isNamed) => {
    const runbook = await new World({ ...COLD, utility }).run(runbookOf)
    const [line = ''] = /^- For payments, a subnet .*/m.exec(runbook) ?? []
    expect(line).toContain(AP)
    expect(line.includes('Client SDK 5')).toBe(isNamed)
  })

  test('the first page counts its steps, and has the keys of CMU before the failback', async () => {
    const [page = ''] = (await new World({ utility: 'cmu' }).run(runbookOf)).split('\n---\n')
    expect(page.match(/^\d+(?=\. )/gm)?.join('')).toBe('123456789')
    expect(page).toMatch(/copy the keys of payments yourself.*syncKey\.html.*lockstep dr failback/s)
  })

  test('without a secret, the first page delivers the password before applications start', async () => {
    const runbook = await new World({ secrets: 'none' }).run(runbookOf)
    expect(runbook).toMatch(/^7\. .*`password get`.*start any applications/m)
  })

  test.each<[Standbys, string[]]>([
    [{ a: ['warm', 'cold'], b: ['warm', 'cold'] }, ['--all', '--all']],
    [{ a: ['warm', 'cold'], b: ['cold'], c: ['warm'] }, ['--all', 'a']],
    [{ a: ['cold'], b: ['warm'] }, ['--all']],
  ])('the drill tries every standby of %j', async (standbys, targets) => {
    const fleet = await operateFleet(standbys, 'own')
    const [, drill = ''] = (await runbookOfAll(fleet)).split(/^## 6|^### Without peering/m)
    const lines = drill.match(/(?<=^lockstep )dr failover.*/gm) ?? []
    expect(lines.map((line) => line.split(' ')[2])).toEqual(targets)
    for (const line of lines) await fleet.enter(line)
    for (const [name, { length }] of Object.entries(standbys))
      expect(fleet.workingStandbys(name)).toHaveLength(length)
  })

  test('every value that the templates use is supplied', async () => {
    // Mustache takes a missing value for false, and silently leaves its section out.
    using lookup = jest.spyOn(Mustache.Context.prototype, 'lookup')
    await new World({ ...COLD, utility: 'cmu' }).run(runbookOf)
    await worldWithRole().run(runbookOf)
    await runbookOfAll(await operateFleet({ a: ['warm', 'cold'], b: ['cold'] }))
    await runbookOfClones(MIXED)
    const names = lookup.mock.calls.map(([name]) => name)
    expect(names.filter((_, at) => lookup.mock.results[at]?.value === undefined)).toEqual([])

    // If this fails, add a runbook above that has the section with the new value.
    const used = readdirSync(projectPath('templates')).flatMap(
      (file) =>
        readFileSync(projectPath('templates', file), 'utf8').match(/(?<={{[#^]?)\w[^}]*/g) ?? [],
    )
    expect(used.filter((name) => !names.includes(name))).toEqual([])
  })
})

describe('the runbook of several families', () => {
  test('has no paragraph more often than that of one family, if they have the same settings', async () => {
    const same = (name: string): Difference => ({
      state: { kind: 'file', value: `/srv/${name}` },
      adminState: { kind: 'file', value: '/srv/admin' },
    })
    const one = await runbookOfClones({ fam1: same('fam1') })
    const names = ['fam1', 'fam2', 'fam3', 'fam4']
    const four = await runbookOfClones(Object.fromEntries(names.map((name) => [name, same(name)])))
    function repeatedSentences(runbook: string): string[] {
      const prose = runbook.replace(/```.*?```/gs, '').replace(/fam\d/g, 'NAME')
      const lines = prose.split('\n').filter((line) => line.includes('.'))
      return lines.filter((line, at) => lines.indexOf(line) !== at)
    }
    expect(repeatedSentences(four)).toHaveLength(repeatedSentences(one).length)
    expect(four.match(/^AT=.*/gm)).toEqual([
      `AT='--region ${US}' CLUSTER=${SOURCE}   # every family, source`,
      `AT='--region ${EU}' CLUSTER=${STANDBY}   # every family, cold`,
    ])
    expect(four.match(/^FAMILY=.*/gm)).toEqual([
      `FAMILY=fam1 COLD=${STANDBY} COLD_AT='--region ${EU}'   # also for fam2, fam3 and fam4`,
    ])
    expect(four).toContain('`FAMILY=NAME`')
    for (const name of names)
      for (const own of [
        `rotate start ${name} `,
        `change-password --username ${name} `,
        `/${name}\``,
      ])
        expect(four).toContain(own)
  })

  test('keeps the clusters, the access and the admin of each family apart', async () => {
    const runbook = await runbookOfClones(MIXED)
    expect(runbook.match(/^AT=.*source/gm)).toEqual([
      `AT='--region ${US}' CLUSTER=${SOURCE}   # a, c, d and e, source`,
      `AT='--region ${US} --profile other' CLUSTER=${SOURCE}   # b, source`,
    ])
    expect(runbook.match(/^FAMILY=.*/gm)).toEqual([
      `FAMILY=a COLD=${STANDBY} COLD_AT='--region ${EU}'   # also for c, d and e`,
      `FAMILY=b COLD=${STANDBY} COLD_AT='--region ${EU} --profile other'`,
    ])
    expect(runbook.match(/^\|.*source.*/gm)).toEqual([
      `| a, b, c and d | ${US} | ${SOURCE} | source | admin |`,
      `| e | ${US} | ${SOURCE} | source | boss |`,
    ])
    expect(runbook).toMatch(/^For e, this shows the admin's .*\n+```sh\n.*--secret-id admin\/own /m)
    expect(runbook.match(/MFA in .*/g)).toEqual([
      'MFA in a and b, the signers and their keys: ann.',
    ])
    expect(runbook).toContain('For d, `lockstep password get d --admin')

    const clusters = [...TWO_BY_TWO, { region: US, hsms: 1 }]
    const { world, open } = manyFamilies({ x: [0, 1], y: [0, 2], z: [0, 1] }, { clusters })
    const apart = await runbookOfAll({ world, open, names: ['x', 'y', 'z'] })
    expect(apart.match(/(?<=^AT=.*# ).*/gm)).toEqual([
      'every family, source',
      'x and z, destination',
      'y, destination',
    ])
  })

  test('gives each family the steps that fit its hooks, its users and its utility', async () => {
    const runbook = await runbookOfClones(MIXED)
    const leaks = [...runbook.matchAll(/^(.*)\n\n```sh\n((?:lockstep rotate start.*\n)+)/gm)]
    expect(leaks.map(([, text, block]) => [block?.match(/(?<=start )\w+/g), text])).toEqual([
      [['a', 'b'], expect.stringContaining('a or b, your hooks stop')],
      [['c', 'd'], expect.stringContaining('c or d, stop its applications')],
      [['e'], expect.stringContaining('e takes two rotations')],
    ])
    const [, withCli = '', withCmu = ''] = runbook.split('### Set the password of ')
    expect(withCli).toContain("your family's lines, check the result.\n`cluster hsm-info` must")
    expect(withCli).toMatch(/^a, b, d and e\n.*must list as many HSMs/s)
    expect(withCli.match(/^For .*|^login .* admin$/gm)).toEqual([
      ...['a', 'b', 'd'].flatMap((name) => [
        `For **${name}**:`,
        'login --username admin --role admin',
      ]),
      'For **e**, **change only the user that the applications use**:',
      'login --username boss --role admin',
    ])
    expect(withCmu).toMatch(/^c\n.*changePswd CU c -hpswd.*succeed on every server/s)
    expect(runbook.match(/standby's `\/srv\/c` and `\/srv\/d`, but/g)).toHaveLength(2)
  })
})

/** Returns the runbook of families that all have the same source, and the same cold cluster. */
function runbookOfClones(differences: Record<string, Difference>): Promise<string> {
  const names = Object.keys(differences)
  const { world, open } = manyFamilies(Object.fromEntries(names.map((name) => [name, [0, 1]])), {
    clusters: SOURCE_AND_COLD,
    // Both utilities can connect to the clusters of this layout.
    utility: 'cmu',
  })
  return world.run(async (worldFamily) => {
    const families = (await open(worldFamily, names)).opened.map((family) => {
      const { access, ...own } = differences[family.settings.name] ?? {}
      const members = family.settings.members.map((member) => ({ ...member, ...access }))
      const settings = { ...family.settings, utility: 'cloudhsm-cli', members, ...own }
      return Object.assign(family, { settings })
    })
    return buildRunbook(families, { isAll: true, globalFlags: NO_GLOBAL_FLAGS })
  })
}

/** Returns a world whose cold cluster has a role. */
function worldWithRole(): World {
  const [source, ...cold] = settingsOf(COLD).members
  const roleArn = 'arn:aws:iam::111122223333:role/lockstep-rotate'
  return new World({
    ...COLD,
    settings: { members: [source, ...cold.map((cluster) => ({ ...cluster, roleArn }))] },
  })
}

function runbookOfAll({
  world,
  names,
  open,
}: Pick<ReturnType<typeof manyFamilies>, 'world' | 'open'> & { names: string[] }) {
  return world.run(async (family) =>
    buildRunbook((await open(family, names)).opened, { isAll: true, globalFlags: NO_GLOBAL_FLAGS }),
  )
}

import { readdir, readFile, stat, symlink, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from '@jest/globals'
import { MAX_REASON_LENGTH } from '../../src/family/state/document.js'
import { run } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { projectPath } from '../harness/project.js'
import { slowTest } from '../harness/slow-test.js'
import { SETTINGS, useDrillFleet } from './drill-fleet.js'

afterAll(runUtilitiesInProcess())
const { fleet, env, hsmsWith } = await useDrillFleet()

describe('a change', () => {
  test('--dry-run --json prints the plan, and changes nothing even with --yes', async () => {
    const { exitCode, stdout, stderr } = await run('rotate:start payments --dry-run --json --yes')
    expect(exitCode).toBe(0)
    expect(stderr).toContain('dry run')
    expect(JSON.parse(stdout).plan).toMatchObject({ kind: 'rotate', simulated: true })
    expect(await hsmsWith('TEST-old-1')).toBe(4)
  })

  test('a pause exits with 4, and --events has what was written until then', async () => {
    const file = join(fleet.dir, 'events.jsonl')
    const { exitCode, stdout } = await run(
      'rotate:start payments -y --json --pause-before eu-west-1 --events',
      file,
    )
    expect(exitCode).toBe(4)
    expect(JSON.parse(stdout)).toMatchObject({
      outcome: 'paused',
      error: { code: 'PAUSE_REQUESTED' },
    })
    const events = (await readFile(file, 'utf8'))
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
    expect(events.filter(({ type }) => type === 'write')).toMatchObject([
      { at: expect.any(String), region: 'us-east-1', command: 'user change-password' },
    ])
    expect(await hsmsWith('TEST-old-1')).toBe(2)
  })

  test('a pause says first which Regions are stopped and which work', async () => {
    const file = await settingsWith('after-change: test $LOCKSTEP_REGION = us-east-1')
    const { stderr } = await run('rotate:start payments -y --file', file)
    expect(stderr).toMatch(
      /eu-west-1 may be down\n\n.*\nus-east-1 .*login works\neu-west-1 .*may be stopped\n\n.*the hook after-change/,
    )
  })

  test("a hook's syntax error is a blocker, and nothing of the hook is run", async () => {
    const file = await settingsWith('after-change: "touch ran\\nif true; then exit 0 fi"')
    const { exitCode, stderr } = await run('rotate:start payments -y --file', file)
    expect(exitCode).toBe(2)
    expect(await hsmsWith('TEST-old-1')).toBe(4)
    expect(stderr).toMatch(/can't read the hook after-change of payments\n.*syntax error/)
    expect(await readdir(fleet.dir)).not.toContain('ran')
  })

  test('a no-break space in a hook blocks a rotation, but not a failover', async () => {
    await run('rotate:start payments -y')
    const file = await settingsWith('after-change: true || echo\u00a0failed')
    expect((await run('rotate:start payments -y --file', file)).exitCode).toBe(2)
    await fleet.fault(
      'set-password',
      '--region',
      'eu-west-1',
      '--user',
      'CU:app_crypto',
      '--password',
      'command:echo TEST-other-1',
    )
    expect(await hsmsWith('TEST-other-1')).toBe(2)
    expect((await run('dr:failover payments --lost us-east-1 -y --file', file)).exitCode).toBe(0)
    expect(await hsmsWith('TEST-other-1')).toBe(0)
  })

  test("doctor finds that a hook's command is missing", async () => {
    const file = await settingsWith('after-change: ./missing')
    const { exitCode, stdout } = await run('doctor payments --json --file', file)
    expect(exitCode).toBe(6)
    expect(JSON.parse(stdout).checks).toContainEqual(
      expect.objectContaining({ topic: 'hooks', code: 'SETTINGS_INVALID' }),
    )
  })

  test('without a secret or a hook, every command that sets a password says how to deliver it', async () => {
    const file = join(fleet.dir, 'undelivered.yaml')
    await writeFile(file, SETTINGS.slice(0, SETTINGS.indexOf('    secret:')))
    // Regions may need different passwords, so each has a file of its own.
    for (const [command, to] of [
      ['rotate:start --all', 'payments-password'],
      ['rotate:start --skip us-east-1', 'payments-eu-west-1-password'],
      ['dr:failback', 'payments-password'],
    ]) {
      if (command === 'dr:failback') await run(`dr:failover --lost us-east-1 --file ${file}`)
      const { stdout } = await run(`${command} -y --file ${file}`)
      expect(stdout).toMatch(new RegExp(`lockstep password get .* --to file:${to}`))
    }
  })

  test('a skipped Region exits with 6, and progress is timed lines on stderr', async () => {
    const { exitCode, stdout, stderr } = await run('rotate:start --skip eu-west-1 payments -y')
    expect(exitCode).toBe(6)
    expect(stderr).toMatch(/^\S+Z \S+ \(us-east-1\): user change-password, login verified$/m)
    expect(stdout).toMatch(/^! Rotated the password of app_crypto, but not everywhere/)
  })

  test.each(['--events', '--transcript'])('an unwritable %s file prevents it', async (flag) => {
    const { exitCode, stderr } = await run(
      `rotate:start payments -y ${flag}`,
      join(fleet.dir, 'no/file'),
    )
    expect(exitCode).toBe(3)
    expect(stderr).toContain('FILE_UNUSABLE')
    expect(await hsmsWith('TEST-old-1')).toBe(4)
  })

  test('only their owner can read the files of --events and --transcript', async () => {
    const [events, transcript] = [join(fleet.dir, 'new.jsonl'), join(fleet.dir, 'new.txt')]
    await run('repair payments --dry-run', '--events', events, '--transcript', transcript)
    expect((await stat(events)).mode & 0o777).toBe(0o600)
    expect((await stat(transcript)).mode & 0o777).toBe(0o600)
  })

  test.each([
    ['rotate:start payments', 'plan.notes'],
    ['rotate:start --all', 'families.0.plan.notes'],
    ['rotate:resume --all', 'families.0.plan.notes'],
  ])('the JSON of %s has sentences in %s', async (line, path) => {
    if (line.includes('resume')) await run('rotate:start payments -y --pause-before eu-west-1')
    const { hsms } = await fleet.check('CU:app_crypto', 'TEST-old-1')
    // A skipped HSM gives the plan a note.
    const { stdout } = await run(`${line} --dry-run --json --skip ${hsms.at(-1)?.hsmId}`)
    expect(JSON.parse(stdout)).toHaveProperty(path, [expect.any(String)])
  })

  test("--events doesn't follow a link", async () => {
    const link = join(fleet.dir, 'link')
    await symlink(env.LOCKSTEP_FILE, link)
    await run('rotate:start payments -y --events', link)
    expect(await readFile(env.LOCKSTEP_FILE, 'utf8')).toBe(SETTINGS)
  })
})

test("after rotate admin, password get --admin --at delivers that time's password", async () => {
  const file = await settingsWith(
    'second-admin: admin2\n    admin-state: secretsmanager:hsm-admin/payments/state',
  )
  const path = join(fleet.dir, 'old-admin')
  function get(at: string) {
    return run(`password:get payments --admin --at ${at} --file`, file, '--to', `file:${path}`)
  }
  expect((await run('rotate:admin payments -y --file', file)).exitCode).toBe(0)
  expect((await get('yesterday')).exitCode).toBe(2)
  await get('2020-09-30T14:05:00.123000+02:00')
  expect(await readFile(path, 'utf8')).toBe('TEST-officer-1')
  await get('2999-01-01T14:05Z')
  expect(await readFile(path, 'utf8')).not.toBe('TEST-officer-1')
})

describe('jobs and notifications', () => {
  /**
   * Runs a command, and returns its exit code, and the Region and outcome of each SNS message that
   * it has sent. The family has a second receiver, which always fails.
   */
  async function runWithNotify(line: string): Promise<{ exitCode: unknown; sent: string[] }> {
    const file = await settingsWith('every: 90d\n    notify: [sns:ops, command:false]')
    const earlierCount = (await fleet.state()).messages?.length
    const { exitCode } = await run(`${line} payments -y --file`, file)
    const { messages = [] } = await fleet.state()
    const newMessages = messages.slice(earlierCount)
    return {
      exitCode,
      sent: newMessages.map(({ region, attributes }) => `${region} ${attributes['outcome']}`),
    }
  }

  test('a run notifies once and keeps its exit code, unless it is dry or nothing is due', async () => {
    expect(await runWithNotify('rotate:start --due --dry-run')).toEqual({ exitCode: 0, sent: [] })
    expect(await runWithNotify('rotate:rollback')).toEqual({
      exitCode: 3,
      sent: ['us-east-1 failed'],
    })
    expect(await runWithNotify('repair')).toEqual({ exitCode: 0, sent: ['us-east-1 done'] })
    await runWithNotify('dr:failover --lost eu-west-1')
    expect(await runWithNotify('rotate:start --due')).toEqual({ exitCode: 0, sent: [] })
    expect(await runWithNotify('dr:failback')).toEqual({ exitCode: 0, sent: ['us-east-1 done'] })
    expect(await runWithNotify('rotate:start --due')).toEqual({ exitCode: 0, sent: [] })
    expect(await runWithNotify('rotate:start --pause-before eu-west-1')).toEqual({
      exitCode: 4,
      sent: ['us-east-1 paused'],
    })
    expect(await runWithNotify('rotate:start --due')).toEqual({
      exitCode: 6,
      sent: ['us-east-1 blocked'],
    })
  })

  test("a failover doesn't use the lost Region's topic", async () => {
    expect(await runWithNotify('dr:failover --lost us-east-1')).toEqual({
      exitCode: 0,
      sent: ['eu-west-1 done'],
    })
  })

  test('--all exits with the worst result, and its lines and events name their family', async () => {
    const file = join(fleet.dir, 'all.jsonl')
    const { exitCode, stdout, stderr } = await run('rotate:start --all -y --json --events', file)
    expect(exitCode).toBe(2)
    expect(JSON.parse(stdout).families).toMatchObject([
      { family: 'payments', outcome: 'done' },
      { family: 'broken', outcome: 'failed', error: { code: 'SETTINGS_INVALID' } },
    ])
    expect(stderr).toMatch(/^\S+Z payments: Stage 2 of 2: eu-west-1$/m)
    expect(await readFile(file, 'utf8')).toMatch(/^(.*"family":"payments".*\n)+$/)
    expect(await hsmsWith('TEST-old-1')).toBe(0)
  })

  test('--all --dry-run changes nothing even with --yes', async () => {
    const { stdout } = await run('rotate:start --all --dry-run -y --json')
    const [payments] = JSON.parse(stdout).families
    expect(payments).toMatchObject({ outcome: 'planned', plan: { family: 'payments' } })
    expect(await hsmsWith('TEST-old-1')).toBe(4)
  })

  test.each([
    '--all',
    '--all payments -y',
    '--all --new-password prompt -y',
    '--due payments --retry -y',
  ])('rotate start %s is a usage error', async (flags) => {
    const { stdout } = await run(`rotate:start ${flags} --json`)
    expect(JSON.parse(stdout).error.code).toBe('USAGE')
  })
})

describe('disaster recovery', () => {
  test('a failover without a name prints a command with --all only if it has no --lost', async () => {
    const file = join(fleet.dir, 'two.yaml')
    const cards = `  cards:
    source: us-east-1/cluster-aaaaaaaaaaa
    destinations: [eu-west-1/cluster-bbbbbbbbbbb]
    users: [app_cards]
    state: secretsmanager:hsm-admin/payments/state
`
    await writeFile(file, SETTINGS + cards)
    expect((await run('dr:failover --file', file)).stderr).toContain('--all')
    const { stderr } = await run('dr:failover --lost us-east-1 --file', file)
    expect(stderr).toContain('several families')
    expect(stderr).toContain('add --all')
    expect(stderr).not.toContain('lockstep dr failover')
  })

  const failover = 'dr:failover payments -y --lost us-east-1'

  test('a failover exits with 3 if its repair never began, and with 4 if that paused', async () => {
    const stopsInEurope = await settingsWith('stages: [[eu-west-1]]\n    after-change: exit 1')
    await run('rotate:start payments -y --file', stopsInEurope)
    expect((await run(failover, '--admin-password', 'env:UNSET')).exitCode).toBe(3)
    expect(
      (await run(failover, '--file', await settingsWith('after-change: exit 1'))).exitCode,
    ).toBe(4)
  })

  slowTest(
    '--out refuses an existing file of more than 100 MB, and leaves it as it is',
    async () => {
      const out = join(fleet.dir, 'huge.html')
      await writeFile(out, '')
      await truncate(out, 100_000_001)
      for (const command of [failover, 'check payments'])
        expect((await run(command, '--out', out)).stderr).toContain('limit of 100 MB')
      expect((await stat(out)).size).toBe(100_000_001)
    },
  )

  test('--out has the record also after a failure, and adds the next run to it', async () => {
    const out = join(fleet.dir, 'drill.json')
    const example = await readFile(projectPath('fixtures/formats/record-1.json'), 'utf8')
    const damaged = JSON.stringify(JSON.parse(example)).replace(
      /"workedAt":"[^"]*"/,
      '"workedAt":1',
    )
    await writeFile(out, damaged)
    expect((await run(failover, '--out', out)).stderr).toMatch(/^✖ .* is a damaged record/)
    expect((await run('check payments --out', out)).stderr).toContain('record of an outage')
    await writeFile(out, '')
    await run('repair payments -y')
    await fleet.fault('failures', '--user=CU:app_crypto', '--count=5', '--region=eu-west-1')
    const drill = `${failover} --reason DR-1 --out ${out}`
    expect((await run(drill, '--admin-password', 'env:UNSET')).exitCode).toBe(3)
    const events = join(fleet.dir, 'drill.jsonl')
    const { stdout } = await run(drill, '--json', '--events', events)

    expect((await run('check payments --out', out)).exitCode).toBe(3)
    expect((await run('dr:failback payments --skip us-east-2 -y --out', out)).exitCode).toBe(2)
    expect(await readFile(out, 'utf8')).toBe(stdout)
    expect(JSON.parse(stdout)).toMatchObject({
      outcome: 'done',
      reason: 'DR-1',
      earlier: [{ outcome: 'failed', error: { code: 'PASSWORD_UNUSABLE' } }],
      accounts: ['111122223333'],
      simulated: true,
      timeline: expect.arrayContaining([
        expect.objectContaining({ text: expect.stringContaining('user change-password') }),
      ]),
      families: [{ regions: [{ works: true, secondsUntilWorking: expect.any(Number) }] }],
    })
    expect(await readFile(events, 'utf8')).toMatch(/"logged-in","user":"CO:admin"/)
    expect(stdout).not.toContain('TEST-')
  })

  test('a reason that is too long for the state is refused', async () => {
    expect((await run(failover, '--reason', 'x'.repeat(MAX_REASON_LENGTH + 1))).exitCode).toBe(2)
  })

  test('after a dead HSM, the printed failover skips it', async () => {
    const [{ hsmId = '' } = {}] = (await fleet.state()).hsms.filter(
      ({ region }) => region === 'eu-west-1',
    )
    await fleet.fault('unreachable', '--hsm', hsmId)
    expect((await run(failover)).stdout).toContain(`--lost us-east-1 --skip ${hsmId}`)
    await fleet.fault('unreachable', '--off')
  })

  test('a failover exits with 6 if no Region is known to work', async () => {
    const file = await settingsWith('cold: [ap-southeast-2/cluster-ccccccccccc]')
    expect((await run(`${failover},eu-west-1 --file`, file)).exitCode).toBe(6)
  })

  test('a failback exits with 4 if its repair pauses, and then with 0', async () => {
    await run('rotate:start payments -y --skip eu-west-1')
    await run('dr:failover payments --lost eu-west-1')
    const failback = 'dr:failback payments -y --file'
    expect((await run(failback, await settingsWith('after-change: exit 1'))).exitCode).toBe(4)
    expect((await run(failback, await settingsWith('after-change: exit 0'))).exitCode).toBe(0)
  })
})

test('config generate --check exits with 6 until the file is up to date', async () => {
  const generate = 'config:generate payments --out'
  const out = join(fleet.dir, 'merged.cfg')
  await run(generate, out, '--skip', 'eu-west-1')
  expect((await run(generate, out, '--check')).exitCode).toBe(6)
  await run(generate, out)
  expect((await run(generate, out, '--check')).exitCode).toBe(0)
})

test('check --role-name asks STS for that role in the account of role-arn', async () => {
  // The fleet lacks this account, and STS's denial names the role.
  const file = await settingsWith('role-arn: arn:aws:iam::999999999999:role/rotate')
  const { stdout } = await run('check payments --json --role-name audit --file', file)
  expect(stdout).toContain('on resource: arn:aws:iam::999999999999:role/audit')
})

test.each([
  ['check payments --skip hsm-zzzzzzzzzzz', 'lockstep clusters list --verbose --profile audit'],
  ['status payments', 'lockstep rotate start payments --profile audit'],
])('the step of %s repeats --profile', async (line, command) => {
  const profiles = join(fleet.dir, 'profiles')
  const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: key } = process.env
  const lines = ['[profile audit]', `aws_access_key_id = ${id}`, `aws_secret_access_key = ${key}`]
  await writeFile(profiles, lines.join('\n'))
  const before = process.env
  process.env = { ...before, AWS_CONFIG_FILE: profiles }
  const { stdout } = await run(`${line} --profile audit --json`).finally(() => {
    process.env = before
  })
  expect(stdout).toContain(`"${command}"`)
})

describe('--out', () => {
  test.each([
    ['a.html', '', /^<!doctype html>/],
    ['b.json', '', /^\{/],
    ['c.html', '--format=table', /payments is/],
  ])('--out %s %s chooses the format', async (name, flag, start) => {
    await run(`check payments ${flag} --out`, join(fleet.dir, name))
    expect(await readFile(join(fleet.dir, name), 'utf8')).toMatch(start)
  })

  test.each([
    'check payments --out a.pdf',
    'dr:runbook payments --out a.json',
    'dr:failback payments -y --out a.txt',
  ])("%s is refused, since the command can't write that", async (line) => {
    expect((await run(line)).exitCode).toBe(2)
  })

  test("one family's mistake doesn't hide the others", async () => {
    const { exitCode, stdout } = await run('status --json')
    expect(exitCode).toBe(2)
    expect(JSON.parse(stdout)).toMatchObject({
      families: [{ family: 'payments' }],
      errors: [{ code: 'SETTINGS_INVALID' }],
    })
  })
})

describe('a typo', () => {
  test.each([
    'check payments',
    'check',
    'history payments',
    'status payments',
    'status',
    'repair payments -y',
    'rotate:start payments -y',
    'rotate:start --all -y',
    'dr:failback payments -y',
    'dr:failback --all -y',
    'dr:failover payments -y --lost us-east-1',
    'dr:failover --all -y --lost us-east-1',
  ])('in the --skip of %s is refused', async (command) => {
    for (const [place, message] of [
      ['eu-west-2', "eu-west-2 isn't a Region of payments"],
      ['hsm-zzzzzzzzzzz', "can't skip hsm-zzzzzzzzzzz, which none of the remaining clusters has"],
    ]) {
      const { exitCode, stdout } = await run(`${command} --json --skip ${place}`)
      expect(exitCode).toBe(2)
      expect(JSON.parse(stdout)).toMatchObject({ error: { code: 'USAGE', message } })
    }
    expect(await hsmsWith('TEST-old-1')).toBe(4)
  })

  test("in the admin's stored password gets the whole command, unless that may have a password", async () => {
    const { stderr } = await run('repair payments -y --admin-password', 'command:echo hunter22')
    expect(stderr).not.toContain('hunter22')
    expect((await run('repair payments -y')).stderr).toContain(
      '\n  lockstep repair payments --retry',
    )
  })

  test.each([
    'repair payments -y',
    'check payments --admin-login',
  ])("in the admin's secret gets no second --retry from %s, which would end by locking the admin", async (line) => {
    const file = await settingsWithWrongAdminPassword()
    const { stdout, stderr } = await run(`${line} --retry --file ${file}`)
    expect(stdout + stderr).toMatch(/password of admin/)
    expect(stdout + stderr).not.toMatch(/lockstep .*--retry/)
  })
})

describe('a misplaced password', () => {
  test.each([
    'repair hunter22',
    'repair payments hunter22',
    'repair payments --hunter22',
    'repair payments --password=hunter22',
    'repair payments --yes=hunter22',
    'repair payments --skip hunter22',
    'repair payments --admin-password hunter22',
    'repair payments --current-password app_crypto=hunter22',
    'check --format hunter22 --json',
    'dr:runbook payments hunter22',
  ])('"%s" is a usage error that does not repeat it', async (line) => {
    const { exitCode, stdout, stderr } = await run(line)
    expect(exitCode).toBe(2)
    expect(stdout + stderr).not.toContain('hunter22')
  })

  test.each([
    'check payments --admin-login hunter22',
    'check payments --admin-login hunter22 --json',
    'check payments hunter22 --format html',
    'check payments hunter22 --format prometheus',
    'status payments hunter22 --json',
    'doctor payments hunter22',
  ])('"%s" reports on the known family and fails, without repeating the other name', async (line) => {
    // A wrong password leads to a step that would repeat the command line.
    const file = await settingsWithWrongAdminPassword()
    const { exitCode, stdout, stderr } = await run(`${line} --file ${file}`)
    expect(exitCode).not.toBe(0)
    expect(stdout).toContain('us-east-1')
    expect(stdout + stderr).not.toContain('hunter22')
    expect(stdout).not.toMatch(/lockstep (check|doctor|status) .*\(unknown\)/)
  })
})

/** Writes settings whose `admin-password` reads a wrong password, and returns their path. */
async function settingsWithWrongAdminPassword(): Promise<string> {
  const file = join(fleet.dir, 'wrong-admin.yaml')
  await writeFile(file, SETTINGS.replace(/admin-password: .*/, 'admin-password: env:WRONG'))
  process.env['WRONG'] = 'TEST-mistyped'
  return file
}

/** Writes settings in which `payments` has a further key, and returns their path. */
async function settingsWith(line: string): Promise<string> {
  const file = join(fleet.dir, 'changed.yaml')
  await writeFile(file, SETTINGS.replace('  broken:', `    ${line}\n  broken:`))
  return file
}

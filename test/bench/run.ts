// `npm run bench` times the real program on the simulator, and prints each figure beside its
// target. A missed target is only printed. It throws if a run fails, or the simulator doesn't show
// the run's work. README.md explains the rows.
import { deepEqual, equal, ok } from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { type RunningProgram, spawnProgram } from '../harness/lockstep.js'
import { projectPath } from '../harness/project.js'
import { readSecretValue } from '../harness/read-secret.js'
import {
  countAwsListings,
  onHsmRequest,
  type RunningFleet,
  simulate,
} from '../harness/simulator.js'

const HSM_MS = 100
const AWS_MS = 50
const REGIONS = ['us-east-1', 'eu-west-1', 'ap-southeast-2']
const ROUNDS = 3

/** The standby Region, which is the second stage. */
const STANDBY = 'eu-west-1'

/**
 * A Region's shortest possible downtime: a change, a login and one write of the secret. lockstep
 * also waits for a test of the admin's session, a write of the state and a read of the secret.
 */
const DOWNTIME_LIMIT_MS = 2 * HSM_MS + AWS_MS

/** How long a slow `before-change` takes. After five seconds, lockstep confirms its lease again. */
const SLOW_HOOK_SECONDS = 5.5

const DEBIAN_AWS_CLI = '/usr/bin/aws'

/**
 * The AWS CLI. The target is set for Debian's package, so the `aws` on the PATH is the second
 * choice.
 */
const AWS_CLI = process.env['AWS_CLI'] ?? (existsSync(DEBIAN_AWS_CLI) ? DEBIAN_AWS_CLI : 'aws')

const ADMIN_PASSWORD = 'TEST-admin-1'
const OLD_PASSWORD = 'TEST-old-1'
const ROTATE = 'rotate start --yes --new-password env:NEW'
const MARK_STOPPED = 'touch stopped-$LOCKSTEP_REGION'

/**
 * The script that an operator would write instead of using lockstep. It goes Region by Region too,
 * but takes no lock, and can't resume. Debian's AWS CLI doesn't read `AWS_ENDPOINT_URL` by itself.
 */
const SCRIPT = String.raw`
aws="${AWS_CLI} --endpoint-url $AWS_ENDPOINT_URL --output text"
put="$aws secretsmanager put-secret-value --secret-id hsm/family0/app0 --secret-string file://new.json"
user="--username app0 --role crypto-user --password $NEW"
in_each_region() { printf '%s\n' ${REGIONS.join(' ')} | xargs -P 0 -n 1 "$@" --region; }

test "$(in_each_region $aws cloudhsmv2 describe-clusters --query 'Clusters[].State' | uniq)" = ACTIVE
printf '{"username":"app0","password":"%s"}' "$NEW" > new.json
$put --region us-east-1 --version-stages AWSPENDING
for place in $CLUSTERS; do
  region=$(dirname $place) cluster=$(basename $place)
  touch stopped-$region
  CLOUDHSM_ROLE=admin CLOUDHSM_PIN=admin:$ADMIN ./cloudhsm-cli user change-password $user --cluster-id $cluster
  ./cloudhsm-cli login $user --cluster-id $cluster
  $put --region $region
  touch started-$region
done`

const KEYS = 200

/** How many keys the script copies to each destination. All would take it over five minutes. */
const SAMPLE_KEYS = 10

/**
 * The script that an operator would write instead of using `keys sync`. Each command starts the
 * utility and logs in.
 */
const KEY_SCRIPT = `
export CLOUDHSM_ROLE=crypto-user DESTINATION_CLOUDHSM_ROLE=crypto-user
export CLOUDHSM_PIN=app0:$OLD DESTINATION_CLOUDHSM_PIN=app0:$OLD
for cluster in ${clusterId(0, 1)} ${clusterId(0, 2)}; do
  clusters="--source-cluster-id ${clusterId(0, 0)} --destination-cluster-id $cluster"
  for number in $(seq ${SAMPLE_KEYS}); do
    ./cloudhsm-cli key replicate --filter attr.label=key-$number $clusters
  done
done`

/**
 * A module that Node preloads into lockstep to save its peak memory and its CPU time. Neither
 * includes AWS's utilities.
 */
const SAVE_USAGE = `data:text/javascript,import fs from 'node:fs';
process.on('exit', () => fs.writeFileSync('memory', fs.readFileSync('/proc/self/status')));
process.on('exit', () => fs.writeFileSync('cpu', JSON.stringify(process.cpuUsage())))`

process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] = 'true'
console.log(`Three Regions, ${HSM_MS} ms for an HSM operation, ${AWS_MS} ms for an AWS call\n`)
const rotationMs = await benchRotation()
await benchSlowDowntime()
await benchFailover(rotationMs)
await benchSignal(rotationMs)
await benchRecovery(rotationMs, 'failover')
await benchRecovery(rotationMs, 'resume')
await benchFailback()
await benchCheck()
await benchCheckOfSharedClusters()
await benchCheckOfKeys()
await benchGrowthOfCheck()
await benchUsersList()
await benchKeysSync()

/**
 * Compares a rotation with `SCRIPT`, and measures its downtime. Returns the rotation's median time
 * in milliseconds, which is the baseline of other benchmarks.
 */
async function benchRotation(): Promise<number> {
  const awsVersion = spawnSync(AWS_CLI, ['--version'], { encoding: 'utf8' }).stdout?.split(' ')[0]
  await using lockstepFleet = await startFleet()
  await using scriptFleet = await startFleet()
  const [rotations, downtimes]: [number[], number[]] = [[], []]
  const [scripts, scriptDowntimes]: [number[], number[]] = [[], []]
  let stoppedAtOnce = 0
  // They take turns, so that other work on this host slows both.
  for (let round = 0; round < ROUNDS; round++) {
    rotations.push(await timeRotation(lockstepFleet))
    const outages = takeOutages(lockstepFleet)
    downtimes.push(longest(outages))
    for (const { from: at } of outages) {
      const stopped = outages.filter(({ from, to }) => from <= at && at < to)
      stoppedAtOnce = Math.max(stoppedAtOnce, stopped.length)
    }
    if (!awsVersion) continue
    scripts.push(await timeScript(scriptFleet))
    scriptDowntimes.push(longest(takeOutages(scriptFleet)))
  }
  printRow('Regions stopped at once', String(stoppedAtOnce), '1', stoppedAtOnce === 1)
  printTime(
    "a Region's longest downtime, against the limit",
    median(downtimes),
    DOWNTIME_LIMIT_MS,
    2.4,
  )
  if (awsVersion) {
    printTime("  against a script's", median(downtimes), median(scriptDowntimes), 1)
    printSpeed(
      `rotation, against a script with ${awsVersion}`,
      median(rotations),
      median(scripts),
      1.5,
    )
  } else console.log(`rotation: not measured, because ${AWS_CLI} doesn't run. Set AWS_CLI.`)
  return median(rotations)
}

/**
 * Measures the downtime under less favorable assumptions: `before-change` is slow, as a real one
 * is, and `cluster hsm-info` takes as long as any other command. The hook's own time doesn't count.
 */
async function benchSlowDowntime(): Promise<void> {
  await using fleet = await startFleet({
    beforeChange: `sleep ${SLOW_HOOK_SECONDS} && ${MARK_STOPPED}`,
    behaviour: { cliHsmInfoAsksHsms: true },
  })
  const downtimes = []
  for (let round = 0; round < ROUNDS; round++) {
    await timeRotation(fleet)
    downtimes.push(longest(takeOutages(fleet)))
  }
  printTime(
    'downtime, slow hook and hsm-info, against the limit',
    median(downtimes),
    DOWNTIME_LIMIT_MS,
    4,
  )
}

/** Times a failover, and how much longer `status` takes while a Region is lost. */
async function benchFailover(rotationMs: number): Promise<void> {
  await using fleet = await startFleet()
  await timeRotation(fleet)
  const baselineMs = await timeStatus(fleet, false)
  printTime('failover, against a calm rotation', await timeFailover(fleet), rotationMs, 1)
  const ms = await timeStatus(fleet, true)
  const figure = `${((ms - baselineMs) / 1000).toFixed(2)} s longer ${formatTimes(ms, baselineMs)}`
  printRow('status after it, against a good day', figure, '≤ 4 s', ms - baselineMs <= 4000)
}

/** Returns the median time of a `status`, which must know whether the family is failed over. */
async function timeStatus(fleet: RunningFleet, isFailedOver: boolean): Promise<number> {
  const times = []
  for (let round = 0; round < ROUNDS; round++) {
    const startedAt = performance.now()
    const { stdout } = await startLockstep(fleet, 'status').ended
    times.push(performance.now() - startedAt)
    equal(stdout.includes('failed over'), isFailedOver, stdout)
  }
  return median(times)
}

/**
 * Times how long the standby's applications stay stopped after a signal. It comes while the HSMs
 * set the new password, so the undo has to set the old one again.
 */
async function benchSignal(rotationMs: number): Promise<void> {
  await using fleet = await startFleet()
  const NEW = newPassword()
  const { child, ended } = startLockstep(fleet, ROTATE, { NEW })
  let signaledAt = 0
  let changes = 0
  using _listening = onHsmRequest((operation) => {
    // The first two changes are those of the source's HSMs.
    if (operation !== 'change' || ++changes !== 3) return
    signaledAt = Date.now()
    child.kill('SIGTERM')
  })
  const { exitCode, stdout, stderr } = await ended
  equal(exitCode, 4, stdout + stderr)
  await requirePassword(fleet, OLD_PASSWORD, [STANDBY])
  const ms = takeHookTime(fleet, 'started', STANDBY) - signaledAt
  printTime('standby runs after a signal, against a rotation', ms, rotationMs, 1)
}

/**
 * Times how long the standby's applications stay stopped, after a rotation was killed in its stage.
 */
async function benchRecovery(rotationMs: number, command: 'failover' | 'resume'): Promise<void> {
  await using fleet = await startFleet()
  const password = await killRotation(fleet)
  if (command === 'failover') await fleet.fault('region-lost', '--region=us-east-1')
  const line = command === 'failover' ? 'dr failover --lost us-east-1' : 'rotate resume --take-over'
  const startedAt = Date.now()
  await timeUntilExit(startLockstep(fleet, `${line} --yes`))
  await requirePassword(fleet, password, command === 'failover' ? [STANDBY] : REGIONS)
  const ms = takeHookTime(fleet, 'started', STANDBY) - startedAt
  printTime(`standby runs again by ${command}, against a rotation`, ms, rotationMs, 1.5)
}

/**
 * Compares one failback of 50 families on shared clusters with 50 single failbacks. The families are
 * alike, so a few single failbacks stand for all.
 */
async function benchFailback(): Promise<void> {
  await using fleet = await startFleet({ users: 50, hasFamilyPerUser: true })
  const run = (line: string) => timeUntilExit(startLockstep(fleet, `${line} --yes`))
  await run('repair --all')
  await run('dr failover --all --lost us-east-1')
  const singles = []
  for (let round = 1; round <= ROUNDS; round++)
    singles.push(await run(`dr failback family0-app${round}`))
  await run('dr failover --all --lost us-east-1')
  const ms = await run('dr failback --all')
  printSpeed('failback of 50 families, against 50 times one', ms, 50 * median(singles), 5)
  printMemory(fleet, 300)
  const { families } = JSON.parse((await startLockstep(fleet, 'status --json').ended).stdout)
  deepEqual(
    families.map(({ outage }: { outage: unknown }) => outage),
    Array(50).fill(null),
  )
}

/**
 * Compares one check of 50 families with 50 single checks. The families are alike, so a few single
 * checks stand for all.
 */
async function benchCheck(): Promise<void> {
  await using fleet = await startFleet({ families: 50 })
  const singles = []
  for (let round = 0; round < ROUNDS; round++)
    singles.push(await timeLogins(fleet, `check family${round} --no-keys`, 6))
  const ms = await timeLogins(fleet, 'check --no-keys', 50 * 6)
  printSpeed('check of 50 families, against 50 times one', ms, 50 * median(singles), 4)
  printMemory(fleet, 300)
}

/** Compares checks of 1, 30 and 300 families that share three clusters. */
async function benchCheckOfSharedClusters(): Promise<void> {
  // An HSM works on one request at a time, so the wait for it would hide lockstep's own costs.
  await using oneFamily = await startFleet({ hsmMs: 0 })
  await using small = await startFleet({ hsmMs: 0, users: 30, hasFamilyPerUser: true })
  await using large = await startFleet({ hsmMs: 0, users: 300, hasFamilyPerUser: true })
  const one = await measureCheck(oneFamily, 1)
  const few = await measureCheck(small, 30)
  const many = await measureCheck(large, 300)
  printTime('check of 300 on shared clusters, against 10 × 30', many.ms, 10 * few.ms, 1.2)
  printTime('  CPU time, without the utilities', many.cpuMs, 10 * few.cpuMs, 1.2)
  printRow(
    "  AWS's listings, against a check of one family",
    String(many.listings),
    `≤ ${one.listings}`,
    many.listings <= one.listings,
  )
  printMemory(large, 300)
  console.log('  in these checks, the HSMs answer at once')
}

/** Measures a check of all families, in which each HSM must accept this many users. */
async function measureCheck(fleet: RunningFleet, users: number) {
  let ms = 0
  const listings = await countAwsListings(async () => {
    ms = await timeUntilExit(startLockstep(fleet, 'check'))
  })
  ok(listings > 0, 'no listing was counted')
  for (const { logins = {} } of (await fleet.state({ counters: true })).hsms)
    equal(Object.values(logins).filter((counts) => counts.ok > 0).length, users)
  const { user, system } = JSON.parse(readFileSync(join(fleet.dir, 'cpu'), 'utf8'))
  return { ms, listings, cpuMs: (user + system) / 1000 }
}

/**
 * Compares a check of the keys in three Regions with that in one. The Regions are listed at once,
 * so three should take little longer.
 */
async function benchCheckOfKeys(): Promise<void> {
  await using threeRegions = await startFleet({ clonedKeys: 2000 })
  await using oneRegion = await startFleet({ clonedKeys: 2000, clusters: 1 })
  const [all, single]: [number[], number[]] = [[], []]
  for (let round = 0; round < ROUNDS; round++) {
    all.push(await timeListings(threeRegions, [2000, 2000, 2000]))
    single.push(await timeListings(oneRegion, [2000]))
  }
  printTime("check of 3 × 2,000 keys, against one Region's", median(all), median(single), 1.5)
}

/** Shows how much longer a check takes with ten times the users, keys or families. */
async function benchGrowthOfCheck(): Promise<void> {
  const growths = [
    { what: 'users in the family', count: 3, size: (users) => ({ users, usersPerFamily: users }) },
    { what: 'users on each HSM', count: 100, size: (users) => ({ users }) },
    { what: 'keys', count: 200, size: (clonedKeys) => ({ clonedKeys }) },
    { what: 'families', count: 3, size: (families) => ({ families }) },
  ] satisfies { what: string; count: number; size(count: number): FleetSize }[]
  for (const { what, count, size } of growths) {
    const smallMs = await timeCheck(size(count))
    const largeMs = await timeCheck(size(10 * count))
    printTime(`check of ${10 * count} ${what}, against ${count}`, largeMs, smallMs, 10)
  }
}

/** Returns the median time of a check, which must log in on every HSM of a fleet of this size. */
async function timeCheck(size: FleetSize): Promise<number> {
  await using fleet = await startFleet(size)
  const times = []
  for (let round = 0; round < ROUNDS; round++)
    times.push(await timeLogins(fleet, 'check', 6 * (size.families ?? 1)))
  return median(times)
}

/** Times a check that must count this many keys in its Regions. */
async function timeListings(fleet: RunningFleet, counts: readonly number[]): Promise<number> {
  const run = startLockstep(fleet, 'check --json')
  const ms = await timeUntilExit(run)
  const { regions } = JSON.parse((await run.ended).stdout).families[0]
  deepEqual(
    regions.map(({ keys }: { keys: number }) => keys),
    counts,
  )
  return ms
}

/**
 * Compares `users list` on 112 HSMs with that on 28. CMU, the utility of `hsm1.medium`, is the
 * harder case: it prints a list for each HSM.
 */
async function benchUsersList(): Promise<void> {
  // The admin and AWS's appliance user make it 1,024. A cluster has at most 28 HSMs.
  const size = { users: 1022, clusters: 4, hsmType: 'hsm1.medium' }
  await using small = await startFleet({ ...size, hsms: 7 })
  await using large = await startFleet({ ...size, hsms: 28 })
  const name = 'users list of 1,024 on 112 HSMs, against 28 HSMs'
  printTime(name, await timeUsersList(large), await timeUsersList(small), 4)
  printMemory(large, 250)
}

/**
 * Times `keys sync` to two destinations that lack every key. At best, both get the keys at the same
 * time, with one read and one write for each key.
 */
async function benchKeysSync(): Promise<void> {
  await using lockstepFleet = await startFleet({ keys: KEYS })
  await using scriptFleet = await startFleet({ keys: KEYS })
  const ms = await timeCopies(lockstepFleet, KEYS, () =>
    startLockstep(lockstepFleet, 'keys sync --yes'),
  )
  const sampleMs = await timeCopies(scriptFleet, SAMPLE_KEYS, () =>
    start(scriptFleet, 'sh', ['-euc', KEY_SCRIPT], { OLD: OLD_PASSWORD }),
  )
  printTime(`sync of ${KEYS} keys, against a read and a write each`, ms, KEYS * 2 * HSM_MS, 1.5)
  printSpeed(`sync of ${KEYS} keys, against a script`, ms, (sampleMs * KEYS) / SAMPLE_KEYS, 5)
  console.log(`  the script's time is extrapolated from ${2 * SAMPLE_KEYS} of ${2 * KEYS} commands`)
}

async function timeRotation(fleet: RunningFleet): Promise<number> {
  const NEW = newPassword()
  const ms = await timeUntilExit(startLockstep(fleet, ROTATE, { NEW }))
  await requirePassword(fleet, NEW)
  return ms
}

async function timeScript(fleet: RunningFleet): Promise<number> {
  const NEW = newPassword()
  const CLUSTERS = REGIONS.map((region, index) => `${region}/${clusterId(0, index)}`).join(' ')
  const ms = await timeUntilExit(start(fleet, 'sh', ['-euc', SCRIPT], { NEW, CLUSTERS }))
  await requirePassword(fleet, NEW)
  return ms
}

/**
 * Cuts off the source's Region, and times the failover. The four other HSMs must then accept what
 * was published.
 */
async function timeFailover(fleet: RunningFleet): Promise<number> {
  const { password } = await readSecretValue(fleet, 'us-east-1', 'hsm/family0/app0')
  await fleet.fault('region-lost', '--region=us-east-1')
  const ms = await timeLogins(fleet, 'dr failover --lost us-east-1 --yes', 4)
  await requirePassword(fleet, String(password), REGIONS.slice(1))
  return ms
}

/** Times a command, during which this many HSMs must accept a login of the user. */
async function timeLogins(fleet: RunningFleet, line: string, hsms: number): Promise<number> {
  const before = await countLogins(fleet)
  const ms = await timeUntilExit(startLockstep(fleet, line))
  const after = await countLogins(fleet)
  equal(after.filter((count, index) => count !== before[index]).length, hsms)
  return ms
}

/**
 * Times a program that must copy the source's first `count` keys to the four other HSMs, which have
 * none.
 */
async function timeCopies(
  fleet: RunningFleet,
  count: number,
  run: () => RunningProgram,
): Promise<number> {
  const [source = [], , ...before] = fleet.keys()
  deepEqual([source.length, before], [KEYS, [[], [], [], []]])
  const ms = await timeUntilExit(run())
  for (const keys of fleet.keys().slice(2)) deepEqual(keys, source.slice(0, count))
  return ms
}

async function timeUsersList(fleet: RunningFleet): Promise<number> {
  const run = startLockstep(fleet, 'users list')
  const ms = await timeUntilExit(run)
  const words = new Set((await run.ended).stdout.split(/\W+/))
  for (const { operations, users } of (await fleet.state({ counters: true })).hsms)
    ok(operations?.list && users.every(({ name }) => words.has(name)), 'the list is incomplete')
  return ms
}

/**
 * Starts a rotation, and kills it once the standby has the new password but hasn't answered.
 * Returns that password.
 */
async function killRotation(fleet: RunningFleet): Promise<string> {
  await fleet.fault('die-after', `--region=${STANDBY}`)
  const NEW = newPassword()
  const { child, ended } = startLockstep(fleet, ROTATE, { NEW })
  while (!(await findRegionsWith(fleet, NEW)).includes(STANDBY)) {
    equal(child.exitCode, null, `the rotation has ended before its write in ${STANDBY}`)
    await setTimeout(HSM_MS / 10)
  }
  child.kill('SIGKILL')
  equal((await ended).exitCode, null)
  deepEqual(await findRegionsWith(fleet, NEW), REGIONS.slice(0, 2))
  await fleet.fault('die-after', '--off')
  return NEW
}

/** Throws unless every HSM and the secret in these Regions have the password. */
async function requirePassword(
  fleet: RunningFleet,
  password: string,
  regions = REGIONS,
): Promise<void> {
  const found = await findRegionsWith(fleet, password)
  for (const region of regions) {
    const secret = await readSecretValue(fleet, region, 'hsm/family0/app0')
    ok(found.includes(region) && secret['password'] === password, `${region} lacks the password`)
  }
}

async function findRegionsWith(fleet: RunningFleet, password: string): Promise<string[]> {
  const { hsms } = await fleet.check('CU:app0', password)
  const lacking = hsms.filter(({ match }) => !match).map((hsm) => hsm.clusterId)
  return REGIONS.filter((_, index) => !lacking.includes(clusterId(0, index)))
}

async function countLogins(fleet: RunningFleet): Promise<number[]> {
  const { hsms } = await fleet.state({ counters: true })
  return hsms.map(({ logins }) => logins?.['CU:app0']?.ok ?? 0)
}

/** The options of `startFleet`. */
type FleetSize = NonNullable<Parameters<typeof startFleet>[0]>

/**
 * Starts a simulator, and writes lockstep.yaml to its folder. `hsms` is for each cluster, only the
 * source has `keys`, and every cluster has `clonedKeys`. Each of `families` has its own clusters,
 * on which `hasFamilyPerUser` adds a family for each further user. Otherwise a family has the
 * first `usersPerFamily` of the `users`.
 */
async function startFleet({
  families = 1,
  clusters = 3,
  hsms = 2,
  users = 1,
  usersPerFamily = 1,
  keys = 0,
  clonedKeys = 0,
  hsmType = 'hsm2m.medium',
  hasFamilyPerUser = false,
  hsmMs = HSM_MS,
  beforeChange = MARK_STOPPED,
  behaviour = {},
} = {}): Promise<RunningFleet> {
  const simulated = range(families).map((family) => ({
    name: `family${family}`,
    users: [
      { type: 'CO', name: 'admin', password: ADMIN_PASSWORD },
      ...range(users).map((user) => ({ type: 'CU', name: `app${user}`, password: OLD_PASSWORD })),
    ],
    keys: [{ label: 'cloned', type: 'aes', owner: 'app0', count: clonedKeys }],
    clusters: range(clusters).map((index) => ({
      region: REGIONS[index % REGIONS.length],
      clusterId: clusterId(family, index),
      clonedFrom: index > 0 ? clusterId(family, 0) : undefined,
      hsms,
      hsmType,
      keys: [{ label: 'key', type: 'aes', owner: 'app0', count: index === 0 ? keys : 0 }],
    })),
  }))
  const secrets = []
  const familySettings: Record<string, object> = {}
  for (const { name: firstName, clusters } of simulated) {
    const [source, ...destinations] = clusters.map(
      (cluster) => `${cluster.region}/${cluster.clusterId}`,
    )
    for (const user of range(hasFamilyPerUser ? users : 1)) {
      const name = user === 0 ? firstName : `${firstName}-app${user}`
      const usernames = range(usersPerFamily).map((index) => `app${user + index}`)
      const state = `secretsmanager:lockstep/${name}`
      familySettings[name] = { source, destinations, users: usernames, state }
      const ofUsers = usernames.map((username) => ({
        name: `hsm/${name}/${username}`,
        value: { username, password: OLD_PASSWORD },
      }))
      for (const secret of [{ name: `lockstep/${name}` }, ...ofUsers])
        secrets.push(...REGIONS.map((region) => ({ region, ...secret })))
    }
  }
  const defaults = {
    'admin-password': 'env:ADMIN',
    secret: 'hsm/{family}/{user}',
    'before-change': beforeChange,
    'after-change': 'touch started-$LOCKSTEP_REGION',
  }
  const latencies = { latencyMs: hsmMs, awsDelayMs: AWS_MS }
  const fleet = await simulate({
    version: 1,
    families: simulated,
    secrets,
    behaviour,
    ...latencies,
  })
  const settings = JSON.stringify({ defaults, families: familySettings })
  writeFileSync(join(fleet.dir, 'lockstep.yaml'), settings, { mode: 0o600 })
  return fleet
}

/**
 * Returns the ID of a family's cluster. An ID can't have every digit, so letters stand for them.
 */
function clusterId(family: number, index: number): string {
  const digits = `${family}${index}`.padStart(11, '0')
  return `cluster-${digits.replaceAll(/\d/g, (digit) => 'abcdefghij'.charAt(Number(digit)))}`
}

function startLockstep(fleet: RunningFleet, line: string, env = {}): RunningProgram {
  const args = ['--import', SAVE_USAGE, projectPath('bin/run.js'), ...line.split(' ')]
  return start(fleet, process.execPath, args, env)
}

function start(fleet: RunningFleet, program: string, args: string[], env: object): RunningProgram {
  const host = { HOME: fleet.dir, TMPDIR: fleet.dir, ADMIN: ADMIN_PASSWORD }
  return spawnProgram(program, args, { cwd: fleet.dir, env: { ...fleet.env, ...host, ...env } })
}

/** Returns the milliseconds until a program that has just started exits with 0. */
async function timeUntilExit({ ended }: RunningProgram): Promise<number> {
  const startedAt = performance.now()
  const { exitCode, stdout, stderr } = await ended
  equal(exitCode, 0, stdout + stderr)
  return performance.now() - startedAt
}

/** Returns for each Region when `before-change` ended, and when `after-change` ran. */
function takeOutages(fleet: RunningFleet): { from: number; to: number }[] {
  return REGIONS.map((region) => ({
    from: takeHookTime(fleet, 'stopped', region),
    to: takeHookTime(fleet, 'started', region),
  }))
}

/** Returns the milliseconds of the longest outage. */
function longest(outages: readonly { from: number; to: number }[]): number {
  return Math.max(...outages.map(({ from, to }) => to - from))
}

/** Returns when a hook has touched its file, and removes that for the next run. */
function takeHookTime({ dir }: RunningFleet, what: 'stopped' | 'started', region: string): number {
  const file = join(dir, `${what}-${region}`)
  const { mtimeMs } = statSync(file)
  rmSync(file)
  return mtimeMs
}

function printSpeed(name: string, ms: number, baselineMs: number, target: number): void {
  const ratio = baselineMs / ms
  const figure = `${ratio.toFixed(2)} × as fast ${formatTimes(ms, baselineMs)}`
  printRow(name, figure, `≥ ${target} ×`, ratio >= target)
}

function printTime(name: string, ms: number, baselineMs: number, target: number): void {
  const ratio = ms / baselineMs
  const figure = `${ratio.toFixed(2)} × as long ${formatTimes(ms, baselineMs)}`
  printRow(name, figure, `≤ ${target} ×`, ratio <= target)
}

function printMemory({ dir }: RunningFleet, targetMegabytes: number): void {
  const kibibytes = /VmHWM:\s*(\d+)/.exec(readFileSync(join(dir, 'memory'), 'utf8'))?.[1]
  const megabytes = Math.round((Number(kibibytes) * 1024) / 1e6)
  printRow(
    '  memory, without the utilities',
    `${megabytes} MB`,
    `< ${targetMegabytes} MB`,
    megabytes < targetMegabytes,
  )
}

function printRow(name: string, figure: string, target: string, isMet: boolean): void {
  console.log(name.padEnd(51), figure.padEnd(35), target.padEnd(9), isMet ? 'met' : 'MISSED')
}

function formatTimes(...times: number[]): string {
  return `(${times.map((ms) => `${(ms / 1000).toFixed(2)} s`).join(', ')})`
}

function newPassword(): string {
  return `TEST-${randomBytes(8).toString('hex')}`
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN
}

function range(length: number): number[] {
  return [...Array(length).keys()]
}

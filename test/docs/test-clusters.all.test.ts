// Runs the blocks that create and delete the selftest's clusters, and the one that reads the audit
// log, with the real `aws` and `openssl`.
import { once } from 'node:events'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, jest } from '@jest/globals'
import { testWith } from '../harness/installed.js'
import { spawnProgram } from '../harness/lockstep.js'
import { tempFolders } from '../harness/temp-folder.js'
import { EU, US } from '../world/layout.js'
import { blockOf, blocksIn, sectionOf } from './code-blocks.js'
import { FakeAccount } from './fake-account.js'

const CREATE = blocksIn(sectionOf('Create the test clusters', 'docs/test-clusters.md'), 'sh')
const DELETE = blocksIn(sectionOf('Delete the test clusters', 'docs/test-clusters.md'), 'sh')

/** Replaces `sudo`, `sleep` and CloudHSM CLI. The test's folder stands in for /opt/cloudhsm. */
const STAND_INS = `
tell() { curl --silent --show-error --fail --data "Action=$1" "\${@:2}" "$AWS_ENDPOINT_URL"; }
sudo() { "$@"; }
sleep() { tell Sleep || exit; }
configure-cli() { [[ "$# $1 $3" == '4 -a --hsm-ca-cert' ]] && echo "$2 $4" > cloudhsm-cli.cfg; }
cloudhsm-cli() {
  [[ $* == 'cluster activate' ]] && read -r address ca < cloudhsm-cli.cfg &&
  tell Activate --data "address=$address" --data-urlencode "ca@$ca"
}
`

type Actions = Record<string, (region: string, input: never) => unknown>

const newFolder = tempFolders()

// The first test starts `aws` about ninety times.
jest.setTimeout(900_000)

testWith(
  ['aws', 'openssl', 'curl'],
  "the selftest's page creates a cluster and its clone, and deletes only those",
  async () => {
    const home = await newFolder()
    const config = join(home, 'cloudhsm-cli.cfg')
    await writeFile(config, 'production')
    const account = new FakeAccount(
      await paste(home, ['openssl req -new -newkey rsa:2048 -nodes -keyout hsm.key -subj /CN=HSM']),
    )
    const production = addProduction(account)
    const before = structuredClone(listLiveResources(account))
    const actions: Actions = {
      ...account.actions,
      Sleep: () => account.passTime(),
      Activate: (_, { address, ca }) => account.activate(address, ca),
    }

    const output = await paste(home, CREATE, actions)
    const [cluster, clone] = account.clusters.slice(production.length)
    if (!cluster || !clone) throw new Error('The page has created fewer than two clusters')
    expect(output).toContain(
      `--cluster ${US}/${cluster.ClusterId} --cluster ${EU}/${clone.ClusterId}\n`,
    )
    expect(cluster).toMatchObject(readyCluster(US, 'subnet-0aaaaaaaaaaaaaaaa'))
    expect(clone).toMatchObject(readyCluster(EU, 'subnet-0bbbbbbbbbbbbbbbb'))
    await writeFile(join(home, 'signed.crt'), cluster.Certificates.ClusterCertificate ?? '')
    await writeFile(join(home, 'anchor.crt'), cluster.trustAnchor ?? '')
    await paste(home, [
      'openssl verify -CAfile anchor.crt signed.crt',
      'cmp <(openssl x509 -in signed.crt -noout -pubkey) <(openssl pkey -in hsm.key -pubout)',
    ])

    // A selftest can leave these behind.
    account.addHsm(cluster, 'ACTIVE')
    account.secrets.push(
      { region: US, Name: 'lockstep-selftest/state' },
      { region: EU, Name: 'lockstep-selftest/replica', PrimaryRegion: US },
    )
    const wrongVariables = `CLUSTER=${production[0]} CLONE=`
    const deleted = await paste(home, [...CREATE.slice(0, 2), wrongVariables, ...DELETE], actions)
    expect(deleted).not.toContain('None')
    expect(listLiveResources(account)).toEqual(before)
    expect(await readFile(config, 'utf8')).toBe('production')
    expect(await readdir(join(home, 'lockstep-selftest'))).toEqual([])
  },
)

testWith('aws', 'each block that deletes stops if its variables are empty', async () => {
  const home = await newFolder()
  for (const block of DELETE)
    await expect(paste(home, [block])).rejects.toThrow('parameter null or not set')
})

testWith(
  'aws',
  "the command for the audit log shows each HSM's answers of the last hour",
  async () => {
    // Source: AWS CloudHSM User Guide, "Interpreting HSM audit logs".
    const events = [
      { logStreamName: 'hsm-a', message: 'Response : 0:HSM Return: SUCCESS' },
      { logStreamName: 'hsm-b', message: 'Response : 163:HSM Error: RET_USER_LOGIN_FAILURE' },
    ]
    const FilterLogEvents = jest.fn((_region: string, _input: { startTime: number }) => ({
      events,
    }))
    const block = blockOf('Logins', 'sh', { page: 'docs/troubleshooting.md' })
    const variables = `REGION=${EU} CLUSTER=cluster-bbbbbbbbbbb`

    const output = await paste(await newFolder(), [variables, block], { FilterLogEvents })

    expect(output).toBe(
      events.map((event) => `${event.logStreamName}\t${event.message}\n`).join(''),
    )
    const [region, input] = FilterLogEvents.mock.calls[0] ?? []
    const hours = Math.round((Date.now() - (input?.startTime ?? 0)) / 3_600_000)
    expect({ region, hours, ...input }).toMatchObject({
      region: EU,
      hours: 1,
      logGroupName: '/aws/cloudhsm/cluster-bbbbbbbbbbb',
      filterPattern: '"CN_LOGIN" "app_crypto"',
    })
  },
)

/** Gives each Region a cluster, a backup and a secret that must stay. Returns the clusters' IDs. */
function addProduction(account: FakeAccount): string[] {
  for (const region of [US, EU]) {
    const cluster = account.addCluster(region, 'subnet-0cccccccccccccccc', 'FIPS')
    cluster.State = 'ACTIVE'
    account.addHsm(cluster, 'ACTIVE')
    account.addBackup(cluster)
    account.secrets.push({ region, Name: 'lockstep-selftest-notes', PrimaryRegion: US })
  }
  account.passTime()
  return account.clusters.map(({ ClusterId }) => ClusterId)
}

function listLiveResources({ clusters, backups, secrets }: FakeAccount): object {
  return {
    clusters: clusters.filter(({ State }) => State !== 'DELETE_IN_PROGRESS'),
    backups: backups.filter(({ BackupState }) => BackupState !== 'PENDING_DELETION'),
    secrets,
  }
}

function readyCluster(region: string, subnet: string): Record<string, unknown> {
  return {
    State: 'ACTIVE',
    Mode: 'FIPS',
    SubnetMapping: { [`${region}c`]: subnet },
    Hsms: [{ State: 'ACTIVE' }, { State: 'ACTIVE' }],
    ingress: {
      'IpPermissions.1.IpProtocol': 'tcp',
      'IpPermissions.1.FromPort': '2223',
      'IpPermissions.1.ToPort': '2223',
      'IpPermissions.1.IpRanges.1.CidrIp': '10.0.0.10/32',
    },
  }
}

/**
 * Runs blocks in a new shell, in which `actions` answer for AWS. Returns what they printed.
 * @throws if a block fails, or an action does
 */
async function paste(home: string, blocks: string[], actions: Actions = {}): Promise<string> {
  const refusals: string[] = []
  await using server = createServer(async (request, response) => {
    const body = await text(request)
    // EC2 and the stand-ins send a form, and the other services send JSON.
    const target = request.headers['x-amz-target']?.toString()
    const input = target ? JSON.parse(body) : Object.fromEntries(new URLSearchParams(body))
    const name = target?.split('.')[1] ?? input.Action
    const region = request.headers.authorization?.split('/')[2] ?? ''
    try {
      const action = actions[name]
      if (!action) throw new Error('Unknown action')
      const answer = action(region, input as never)
      response.end(target ? JSON.stringify(answer) : '<Response/>')
    } catch (error) {
      refusals.push(`${name}: ${error}`)
      response.writeHead(400).end()
    }
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const env = {
    HOME: home,
    AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    AWS_ACCESS_KEY_ID: 'TEST',
    AWS_SECRET_ACCESS_KEY: 'TEST',
  }
  const script = [STAND_INS, ...blocks]
    .map((block) => `{\n${block.replaceAll(/\/opt\/cloudhsm\/(bin|etc)\//g, '')}\n} || exit`)
    .join('\n')
  const ended = await spawnProgram('bash', ['-c', script], { env, cwd: home }).ended
  if (ended.exitCode !== 0 || refusals.length > 0)
    throw new Error([...refusals, ended.stderr, ended.stdout].join('\n'))
  return ended.stdout
}

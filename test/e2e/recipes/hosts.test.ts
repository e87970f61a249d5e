// The recipes for applications that systemd runs.
import { mkdir, readFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from '@jest/globals'
import { blockOf, variationOf } from '../../docs/code-blocks.js'
import { testWith } from '../../harness/installed.js'
import { claimAddress, startServer } from '../../harness/servers.js'
import { PASSWORDS } from '../../harness/workspace.js'
import { OLD_PIN, REGIONS, RecipeFixture, type RecipeRegion } from './fixture.js'

const ROOT_TOKEN = 'TEST-root-token'
const ENTRY = 'secret/data/hsm/payments'

testWith('curl', 'the recipe for a file delivers the PIN, and the file stays private', async () => {
  await using fixture = await RecipeFixture.open(blockOf('systemd with a file', 'yaml'))
  function fileIn(region: RecipeRegion): string {
    return join(fixture.workspace.folder, `signer.${region}.example.com/pin`)
  }
  for (const region of REGIONS) {
    await mkdir(join(fileIn(region), '..'))
    await writeFile(fileIn(region), `${OLD_PIN}, and longer than the new one`, { mode: 0o600 })
  }
  fixture.readPin = (region) => readFile(fileIn(region), 'utf8')
  await fixture.expectToWork()
  expect((await stat(fileIn('eu-west-1'))).mode & 0o777).toBe(0o600)
})

testWith(
  ['vault', 'curl'],
  "the recipe for Vault keeps the entry's other keys, and prints no token",
  async () => {
    await using fixture = await RecipeFixture.open(variationOf('systemd with a file', 'Vault'))
    await using address = await claimAddress()
    // Each Vault takes the next port too.
    await using us = await startVault(fixture, `${address.host}:2240`)
    await using eu = await startVault(fixture, `${address.host}:2250`)
    const vaults = { 'us-east-1': us, 'eu-west-1': eu }
    const addresses = REGIONS.map((region) => `*${region}*) VAULT_ADDR=${vaults[region].url} ;;`)
    await fixture.addProgram('vault', `case $VAULT_ADDR in ${addresses.join(' ')} esac; real "$@"`)
    fixture.readPin = async (region) => {
      const { username, password } = (await vaults[region].call(ENTRY)).data.data
      return `${username}:${password}`
    }

    expect(await fixture.expectToWork()).not.toContain('hvs.')
    expect((await eu.call(ENTRY)).data.data.partition).toBe('one')
  },
)

/**
 * Starts a dev server with the application's entry, and a role that the simulator's STS vouches
 * for.
 */
async function startVault({ workspace }: RecipeFixture, address: string) {
  const url = `http://${address}`
  const flags = ['-dev', '-dev-no-store-token', `-dev-root-token-id=${ROOT_TOKEN}`]
  const server = await startServer(
    'vault',
    ['server', ...flags, `-dev-listen-address=${address}`],
    /Root Token:/,
  )

  async function call(path: string, body?: object) {
    const response = await fetch(`${url}/v1/${path}`, {
      headers: { 'x-vault-token': ROOT_TOKEN },
      ...(body && { method: 'POST', body: JSON.stringify(body) }),
    })
    const text = await response.text()
    if (!response.ok) throw new Error(`Vault refused ${path}: ${text}`)
    return JSON.parse(text || '{}')
  }

  try {
    await call('sys/auth/aws', { type: 'aws' })
    await call('auth/aws/config/client', { sts_endpoint: workspace.fleet.ready.endpoint })
    await call('sys/policies/acl/deliver', {
      policy: `path "${ENTRY}" { capabilities = ["patch"] }`,
    })
    await call('auth/aws/role/lockstep', {
      auth_type: 'iam',
      bound_iam_principal_arn: 'arn:aws:iam::111122223333:user/simulated',
      resolve_aws_unique_ids: false,
      token_policies: ['deliver'],
    })
    await call(ENTRY, {
      data: { username: 'app_crypto', password: PASSWORDS.old, partition: 'one' },
    })
  } catch (error) {
    await server[Symbol.asyncDispose]()
    throw error
  }
  return { ...server, url, call }
}

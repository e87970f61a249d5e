import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, test } from '@jest/globals'
import type { UtilityName } from '../../src/clusters/choose-utility.js'
import {
  failedLogin,
  SCRIPTS,
  type ScriptedHsm,
  type ScriptStep,
  scriptedUtility,
  untilPasswordPrompt,
} from '../helpers/scripted-utility.js'
import { openSite, type Site, USER } from '../helpers/site.js'
import { lockstepOnTerminal } from '../helpers/terminal.js'

/** Clears the screen, sets the title, starts a color, and reverses the reading direction. */
const HOSTILE = 'x\u001b[2J\u001b]0;TITLE\u0007\u009b31m\u202ey'
const ESCAPED = 'x\\x1b[2J\\x1b]0;TITLE\\x07\\x9b31m\\u202ey'

/**
 * Runs a command on a terminal, and checks that no control character but lockstep's own gets there.
 */
const screenOf = async (site: Site, args: readonly string[], env = {}): Promise<string> => {
  const { screen } = await lockstepOnTerminal(args, {
    env: { ...site.env, ...env },
    cwd: site.folder,
  })
  // biome-ignore lint/suspicious/noControlCharactersInRegex: line ends, colors and the cursor are lockstep's own
  const foreign = screen.replaceAll(/\r\n|\u001b\[(?:\d\d?m|\?25[hl])/g, '')
  expect(foreign.match(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu)).toBeNull()
  return screen
}

/** @returns the environment in which lockstep starts a utility that follows these steps */
const script = async (
  site: Site,
  utility: UtilityName,
  steps: (hsm: ScriptedHsm) => ScriptStep[],
) => {
  const scripts = (await site.hsmStates()).map((hsm) => [
    hsm.eniIp,
    [...SCRIPTS[utility].opening(hsm), ...steps(hsm)],
  ])
  await site.write('utility.json', JSON.stringify(Object.fromEntries(scripts)))
  return {
    [utility === 'cmu' ? 'LOCKSTEP_CMU' : 'LOCKSTEP_CLOUDHSM_CLI']: await scriptedUtility(
      site.folder,
      utility,
    ),
  }
}

test('user names from CMU reach the terminal escaped, in tables, in JSON and in a transcript', async () => {
  await using site = await openSite({ utility: 'cmu' })
  const list = ['users', 'list', ...site.clusterFlags]
  const env = await script(site, 'cmu', (hsm) => SCRIPTS.cmu.listing(hsm, [HOSTILE]))
  expect(await screenOf(site, list, env)).toContain(`CU:${ESCAPED}`)
  expect(JSON.stringify(JSON.parse(await screenOf(site, [...list, '--json'], env)))).toContain(
    JSON.stringify(HOSTILE),
  )

  await script(site, 'cmu', (hsm) => SCRIPTS.cmu.listing(hsm, [`bad row ${HOSTILE}`]))
  expect(await screenOf(site, list, env)).toContain('bad row x')
})

test('an error of CloudHSM CLI reaches the terminal escaped', async () => {
  await using site = await openSite()
  const env = await script(site, 'cloudhsm-cli', (hsm) => [
    ...untilPasswordPrompt(hsm),
    { waitFor: '.', echo: false },
    ...failedLogin(hsm, HOSTILE),
  ])
  const verify = ['check', ...site.clusterFlags, `--user=${USER}`, '--current-password=env:OLD']
  await site.run(['doctor'])
  expect(await screenOf(site, verify, env)).toContain('\\u202ey')
})

test('an error of AWS reaches the terminal escaped, and gets no line of its own', async () => {
  await using site = await openSite()
  const server = createServer((_, response) => {
    response.writeHead(400, { 'content-type': 'application/x-amz-json-1.1', connection: 'close' })
    response.end(
      JSON.stringify({
        __type: 'CloudHsmInvalidRequestException',
        Message: `no\nError: fake ${HOSTILE}`,
      }),
    )
  }).unref()
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const env = { AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }
  const screens = [
    await screenOf(site, ['clusters', 'list', '--region=us-east-1'], env),
    await screenOf(site, ['rotate', 'plan', ...site.clusterFlags, `--user=${USER}`], env),
  ]
  server.close()
  for (const screen of screens) {
    expect(screen).toContain(ESCAPED)
    expect(screen).not.toMatch(/^Error: fake/m)
  }
})

test('a file name reaches the terminal escaped', async () => {
  const args = ['users', 'list', 'payments', `--file=${HOSTILE}`]
  await using site = await openSite()
  expect(await screenOf(site, args)).toContain('\\x1b')
})

import { expect, test } from '@jest/globals'
import { endOf, openSite, type SiteOptions } from '../helpers/site.js'
import { expectCompleted } from './expectations.js'

const withSwitches = (behaviour: object): SiteOptions => ({ source: 2, fleet: { behaviour } })

test.each<[string, SiteOptions]>([
  ['the HSM types differ', { destinationFields: { hsmType: 'hsm1.medium' } }],
  ['the HSMs have only IPv6', { sourceFields: { networkType: 'IPV6' } }],
])('a rotation completes if %s', async (_condition, options) => {
  await using site = await openSite(options)
  await expectCompleted(site, await site.start())
})

test('a CloudHSM CLI without --config works once the printed command has written its client config', async () => {
  await using site = await openSite(
    withSwitches({ cliConfigOption: false, errorTexts: 'nonsense' }),
  )
  const env = { LOCKSTEP_CLOUDHSM_CLI_CONFIG: site.env['LOCKSTEP_SIM_CLOUDHSM_CLI_CONFIG'] ?? '' }
  const started = await site.start([], { env })
  expect(endOf(started)).toBe('3 refused CLI_CONFIG_DIFFERS')
  const [, ...words] = started.json.error.next[0].command.split(' ')
  expect(await site.run(words)).toMatchObject({ exitCode: 0 })
  await expectCompleted(site, await site.start([], { env }))
})

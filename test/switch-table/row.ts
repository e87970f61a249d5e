import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { openReadySite, type ReadySite } from '../e2e/faults/ready-site.js'
import { SKIP_WAITS } from '../helpers/site.js'
import { Operator } from './operator.js'
import { STORIES, type Story } from './stories.js'
import type { Variant } from './variants.js'

/** A row of the table is one story under one variant. */
export interface Row {
  readonly name: string
  readonly variant: Variant
  readonly story: Story
}

export const rowsOf = (variant: Variant): Row[] =>
  STORIES.filter((story) => story.appliesTo?.(variant) ?? true).map((story) => ({
    name: `${variant.name}: ${story.name}`,
    variant,
    story,
  }))

/** Leaves the host as AWS's guide does: it has the CA's certificate, and configs without HSMs. */
const installUtilities = async (site: ReadySite): Promise<void> => {
  const certificate = await site.write('customerCA.crt', '')
  const cliConfig = site.env['LOCKSTEP_SIM_CLOUDHSM_CLI_CONFIG'] ?? ''
  const packaged = await readFile(cliConfig, 'utf8')
  await writeFile(cliConfig, packaged.replace('/opt/cloudhsm/etc/customerCA.crt', certificate))
  const servers = [
    {
      name: 'first',
      hostname: '192.0.2.1',
      port: 2225,
      e2e_encryption: { enable: 'yes', owner_cert_path: certificate },
    },
  ]
  const cmuConfig = await site.write('cmu.cfg', JSON.stringify({ servers }))
  Object.assign(site.env, {
    LOCKSTEP_CLOUDHSM_CLI_CONFIG: cliConfig,
    LOCKSTEP_CMU_CONFIG: cmuConfig,
  })
}

const addSettings = async (site: ReadySite, settings: object): Promise<void> => {
  const file = JSON.parse(await readFile(join(site.folder, 'lockstep.yaml'), 'utf8'))
  Object.assign(file.families.payments, settings)
  await site.write('lockstep.yaml', JSON.stringify(file))
}

/**
 * Plays a row on a simulator of its own.
 * @param ownProcess starts each command anew, with the utilities as programs in real terminals
 * @returns the commands, and how each has ended
 * @throws {Error} with those, if lockstep has said something false or found no way out
 */
export const play = async ({ variant, story }: Row, ownProcess = false): Promise<string> => {
  const { utility, switches } = variant
  const fleet = { behaviour: switches }
  await using site = await openReadySite({
    source: 2,
    destination: 2,
    ...story.site,
    utility,
    fleet,
  })
  await installUtilities(site)
  await addSettings(site, story.settings?.(site.fleet.dir) ?? {})
  if (ownProcess) Object.assign(site.env, SKIP_WAITS)
  const operator = new Operator(site)
  try {
    await operator.finish('lockstep check payments')
    await story.play(operator, variant)
    return operator.trace.join('\n')
  } catch (cause) {
    const lines = [(cause as Error).message, JSON.stringify(switches), ...operator.trace]
    throw new Error(lines.join('\n'), { cause })
  }
}

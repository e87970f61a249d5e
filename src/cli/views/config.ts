import { stepsToTry } from '../../config-generation/generate-config.js'
import type { ConfigResult } from '../../config-generation/write-config.js'
import { pluralize } from '../../core/text/format.js'
import { capabilitiesOf } from '../../hsm/api/capabilities.js'
import { hostnameOf } from '../../hsm/client-config/addresses.js'
import type { Installation } from '../../hsm/client-config/installation.js'
import type { Block } from '../render/blocks.js'
import { Hanging, Headline, paragraphs, Table, warnings } from '../render/blocks.js'
import { renderSteps } from './step.js'

/**
 * Renders the result of `config generate --out`: the changes to an existing file, the HSMs in the
 * config, and how to use it.
 * @param installation the family's settings, if there is a family
 */
export function renderConfig(
  result: ConfigResult,
  out: string,
  installation: Installation = {},
): Block[] {
  const { config, servers, isNew, diff, changed } = result
  const hsms = pluralize(servers.length, 'HSM')
  const problems = warnings(...result.warnings)
  if (diff === '') return paragraphs(new Headline('ok', `${out} is up to date (${hsms})`), problems)

  const { hasServerIds } = capabilitiesOf(config.utility)
  const rows = servers.map((hsm) => [
    hasServerIds ? String(hsm.serverId) : '',
    hsm.region,
    hsm.clusterId,
    hsm.hsmId,
    hostnameOf(hsm),
  ])
  return paragraphs(
    // The diff comes first, because a long one would push the verdict off the screen.
    !isNew && renderDiff(diff),
    changed
      ? new Headline('ok', `${isNew ? 'Wrote' : 'Updated'} ${out} with ${hsms}`)
      : new Headline(
          'failed',
          `${out} is ${isNew ? 'missing or empty' : 'out of date'}, and should have these ${hsms}`,
        ),
    new Table(['Server', 'Region', 'Cluster', 'HSM', 'Address'], rows),
    changed && describeConfigOrigin(result),
    problems,
    renderSteps(
      ...(changed
        ? stepsToTry(result, out, installation)
        : [{ instruction: 'To write the file, run this command without --check.' }]),
    ),
  )
}

/** Returns the lines of a unified diff. One that wraps continues after the sign in its first column. */
function renderDiff(diff: string): Block[] {
  const rows = diff.replaceAll('\t', '  ').split('\n')
  return rows.map((row) => new Hanging(row.slice(0, 1), row.slice(1)))
}

function describeConfigOrigin({ backup, base }: ConfigResult): string {
  if (backup !== null) return `The backup of the old file is ${backup}.`
  if (base !== null) return `Its certificates and settings come from ${base}.`
  return "This host has no client config, so the file has AWS's default paths."
}

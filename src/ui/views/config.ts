import { stepLines } from '../../advice/step.js'
import { hostnameOf } from '../../client-config/addresses.js'
import type { Installation } from '../../client-config/installation.js'
import { stepsToTry } from '../../client-config/merged-config.js'
import { groupBy } from '../../common/maps.js'
import { counted } from '../../common/text.js'
import { capabilitiesOf } from '../../hsm/capabilities.js'
import type { ConfigResult } from '../../setup/write-config.js'
import { Hanging, type Line, marked } from '../lines.js'
import { columns } from '../table.js'

/**
 * Renders the result of `config generate --out`: the changes to an existing file, the HSMs in the
 * config, and how to use it.
 * @param installation the family's settings, if there is a family
 */
export function renderConfig(
  result: ConfigResult,
  out: string,
  installation: Installation = {},
): Line[] {
  const { config, servers, isNew, diff, changed } = result
  const hsms = counted(servers.length, 'HSM')
  if (diff === '') return [marked('ok', `${out} is up to date (${hsms})`)]

  const lines = isNew ? [] : renderDiff(diff)
  const rows = columns(
    capabilitiesOf(config.utility).hasServerIds ? serverRows(result) : rowsByCluster(result),
  )
  if (changed) {
    lines.push(marked('ok', `${isNew ? 'Wrote' : 'Updated'} ${out} with ${hsms}`), ...rows)
    lines.push(
      '',
      describeConfigOrigin(result),
      ...stepsToTry(result, out, installation).flatMap((step) => stepLines(step)),
    )
  } else {
    lines.push(marked('failed', `${out} is ${isNew ? 'missing or empty' : 'out of date'}`))
    lines.push('Without --check, lockstep writes these HSMs:', ...rows)
  }
  return lines
}

/** Returns the lines of a unified diff. One that wraps continues after the sign in its first column. */
function renderDiff(diff: string): Line[] {
  const rows = diff.replaceAll('\t', '  ').split('\n')
  return rows.map((row) => new Hanging(row.slice(0, 1), row.slice(1)))
}

function describeConfigOrigin({ backup, base }: ConfigResult): string {
  if (backup !== null) return `The backup of the old file is ${backup}.`
  if (base !== null) return `Its certificates and settings come from ${base}.`
  return "This host has no client config, so it has AWS's default paths for certificates."
}

function rowsByCluster({ servers }: ConfigResult): string[][] {
  return [...groupBy(servers, ({ clusterId }) => clusterId)].map(([clusterId, hsms]) => {
    return [hsms[0].region, clusterId, hsms.map(hostnameOf).join(', ')]
  })
}

function serverRows({ servers }: ConfigResult): string[][] {
  return servers.map((hsm) => [`server ${hsm.serverId}`, hsm.region, hsm.hsmId, hostnameOf(hsm)])
}

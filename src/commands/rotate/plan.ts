import { extname } from 'node:path'
import { formatNotice } from '../../cli/catalog/catalog.js'
import { FamilyCommand } from '../../cli/family-command.js'
import * as shared from '../../cli/flags.js'
import { RunFollower } from '../../cli/progress/follow-run.js'
import { renderPreview } from '../../cli/views/plan.js'
import { LockstepError } from '../../common/errors.js'
import { requireOut, writeOut } from '../../host/files/out-file.js'

export default class RotatePlan extends FamilyCommand {
  static override summary = 'Show what a rotation would do, or save it for review.'
  static override description =
    'Needs no password. rotate start --plan FILE carries out a saved plan.'
  static exitCodes = { 0: 'planned', 3: "couldn't start" }
  static override examples = ['lockstep rotate plan payments --out plan.json']
  static override args = shared.familyArg
  static override flags = {
    ...shared.clusterFlags,
    ...shared.utilityFlag,
    ...shared.userFlag,
    ...shared.alternateFlag,
    admin: shared.adminFlags.admin,
    store: shared.storeFlags.store,
    ...shared.outFlag,
    ...shared.rolloutFlag,
    ...shared.skipFlags,
    ...shared.createMissingFlag,
    ...shared.lockoutFlag,
    ...shared.hsmFlags,
    ...shared.lockFlag,
  }

  async run() {
    const { args, flags } = await this.parse(RotatePlan)
    const settings = await this.readSettings(args.family)
    const path = flags.out === '-' ? undefined : flags.out
    if (path !== undefined) {
      if (extname(path).toLowerCase() !== '.json')
        throw new LockstepError({ code: 'FORMAT_MISSING', reason: 'plan', path })
      await requireOut(path, 'plan')
    }
    const follower = new RunFollower(this.output, settings, { 'dry-run': true })
    const { document, preview } = await follower.run((family) => family.plan(flags))
    if (document.outcome !== 'planned' || preview === null) return document

    const result = { ...document, plan: preview.plan }
    const text = JSON.stringify(result, null, 2)
    if (path !== undefined) await writeOut(path, `${text}\n`, { mode: 0o644 })
    if (flags.out === '-') this.logRaw(text)
    else this.log(renderPreview({ ...preview, warnings: [] }, settings, this.output))
    if (path !== undefined) this.log(`Wrote ${path}`)
    for (const warning of preview.warnings) this.note(formatNotice(warning, this.line))
    return result
  }
}

import { FamilyCommand } from '../cli/family-command.js'
import { familiesArg, ignoredAllFlag, settingsFlags, transcriptFlag } from '../cli/flags.js'
import { renderDiagnosis } from '../cli/views/doctor.js'
import { EXIT } from '../core/errors/errors.js'
import { type Diagnosis, diagnoseFamilies, diagnoseHost } from '../doctor/diagnose.js'
import { hasSettingsFile } from '../family/settings/settings-file.js'

/** Runs `lockstep doctor` for the families, or only for this host if there is no lockstep.yaml. */
export default class Doctor extends FamilyCommand {
  static override summary = 'Check whether this host is set up and reaches every HSM.'
  static override description =
    "It checks AWS's utility, your access to AWS and the routes to the HSMs, and finds missing secrets. It logs in to no HSM, and changes nothing."
  static override examples = ['lockstep doctor', 'lockstep doctor payments']
  static override args = { family: familiesArg }
  static override flags = {
    all: ignoredAllFlag,
    ...settingsFlags,
    transcript: transcriptFlag,
  }

  async run(): Promise<Diagnosis> {
    const { args, flags } = await this.parse(Doctor)
    const diagnosis =
      args.family?.length || hasSettingsFile(flags.file)
        ? await diagnoseFamilies(await this.openFamilies(args.family))
        : await diagnoseHost(this.aws, this.io, flags.profile)
    this.print(...renderDiagnosis(diagnosis, flags.verbose))
    if (diagnosis.checks.some(({ code }) => code !== null)) process.exitCode = EXIT.doneWithIssues
    return diagnosis
  }
}

import { EXIT } from '../common/errors.js'
import { type Diagnosis, diagnoseFamily, diagnoseHost } from '../doctor/diagnose.js'
import { hasSettingsFile } from '../family/yaml/settings-file.js'
import { BaseCommand } from '../ui/base-command.js'
import { familyArg, fileFlag, transcriptFlag } from '../ui/flags.js'
import { renderDiagnosis } from '../ui/views/doctor.js'

export default class Doctor extends BaseCommand {
  static override summary = "Check this host's utility, certificates, routes and AWS access."
  static override description =
    'It also finds missing secrets. It logs in to no HSM, and changes nothing.'
  static override examples = ['lockstep doctor', 'lockstep doctor payments']
  static override args = { family: familyArg }
  static override flags = { file: fileFlag, transcript: transcriptFlag }

  async run(): Promise<Diagnosis> {
    const { args, flags } = await this.parse(Doctor)
    const diagnosis =
      args.family !== undefined || hasSettingsFile(flags.file)
        ? await diagnoseFamily(await this.openFamily(args.family))
        : await diagnoseHost(this.aws, this.operator)
    this.print(...renderDiagnosis(diagnosis))
    if (diagnosis.checks.some(({ code }) => code !== null)) process.exitCode = EXIT.doneWithIssues
    return diagnosis
  }
}

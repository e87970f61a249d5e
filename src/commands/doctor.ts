import { Flags } from '@oclif/core'
import { EXIT } from '../cli/exit-codes.js'
import { FamilyCommand } from '../cli/family-command.js'
import * as shared from '../cli/flags.js'
import { renderDoctor, wordChecks } from '../cli/views/doctor.js'
import type { PolicyOptions } from '../family/actions/doctor.js'
import type { Family } from '../family/family.js'

export default class Doctor extends FamilyCommand {
  static override summary = 'Check that this host has what a rotation needs.'
  static override description =
    'It prepares the state folder for jobs. For the Regions, run lockstep check.'
  static exitCodes = { 0: 'no problems', 6: 'a check failed' }
  static override examples = ['lockstep doctor payments', 'lockstep doctor payments --print-policy']
  static override args = shared.familyArg
  static override flags = {
    ...shared.clusterFlags,
    ...shared.utilityFlag,
    ...shared.userFlag,
    ...shared.alternateFlag,
    ...shared.adminFlags,
    ...shared.passwordFlags,
    ...shared.storeFlags,
    'print-policy': Flags.boolean({ summary: 'Print the least IAM policy needed, and stop' }),
    'read-only': Flags.boolean({
      summary: 'With --print-policy: the policy for lockstep check',
      dependsOn: ['print-policy'],
    }),
    dr: Flags.boolean({
      summary: 'With --print-policy: also allow dr and rotate admin',
      dependsOn: ['print-policy'],
      exclusive: ['read-only'],
    }),
    ...shared.createMissingFlag,
    ...shared.lockoutFlag,
    ...shared.approvalFlags,
    ...shared.userMfaFlag,
    ...shared.notifyFlags,
    ...shared.hsmFlags,
    ...shared.lockFlag,
  }

  async run() {
    const { args, flags } = await this.parse(Doctor)
    const family = await this.open(args.family)
    if (flags['print-policy'])
      return this.#printPolicy(family, { readOnly: flags['read-only'], dr: flags.dr })

    const diagnosis = await family.doctor({ currentPasswords: this.overrides.currentPasswords })
    const checks = wordChecks(diagnosis.checks, this.line)
    const ok = checks.every(({ status }) => status !== 'failure')
    if (!ok) process.exitCode = EXIT.issues
    this.log(renderDoctor({ ...diagnosis, checks }, { ...this.output, settings: family.settings }))
    return { ok, locations: diagnosis.locations, checks }
  }

  async #printPolicy(family: Family, options: PolicyOptions) {
    const policy = await family.accessPolicy(options)
    if (policy.Statement.some(({ Sid }) => Sid === 'AssumeRoles')) {
      this.note('Give AssumeRoles to your own identity, and the other statements to each role.')
    }
    if (!this.jsonEnabled()) this.logJson(policy)
    return policy
  }
}

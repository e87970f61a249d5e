import { BaseCommand } from '../cli/base-command.js'
import { familyArg } from '../cli/families/family-arg.js'
import { readJob } from '../cli/inputs/doctor-job.js'
import { flagsOf } from '../cli/options/flags.js'
import { renderDoctor, wordChecks } from '../cli/views/doctor.js'
import { EXIT } from '../common/errors.js'
import type { AccessPolicy } from '../doctor/access-policy.js'
import type { Job } from '../doctor/job.js'

const NEEDED_TO_START = ['source', 'user', 'admin', 'new-password', 'store'] as const

export default class Doctor extends BaseCommand {
  static override summary = 'Check this host, AWS access and every HSM.'
  static override description = `It doesn't log in, so it can't check passwords. It changes nothing,
except that it prepares the state folder for rotate start --due.
Without FAMILY, it checks only this host and your AWS credentials.`
  static exitCodes = { 0: 'no problems', 6: 'a check failed' }
  static override examples = ['lockstep doctor payments', 'lockstep doctor payments --print-policy']
  static override args = familyArg
  static override flags = flagsOf('doctor')

  async run(): Promise<object> {
    const { flags } = await this.parse(Doctor)
    const job = await readJob(flags, this.output)
    if (flags['print-policy']) return this.#printPolicy(job)

    const { runChecks } = await import('../doctor/run-checks.js')
    const diagnosis = await runChecks(job)
    const checks = wordChecks(diagnosis.checks, this.line)
    const ok = checks.every(({ status }) => status !== 'failure')
    if (!ok) process.exitCode = EXIT.issues
    const missing = NEEDED_TO_START.filter((flag) => flags[flag] === undefined)
    this.log(
      renderDoctor({ ...diagnosis, checks }, { ...this.output, store: flags.store ?? '', missing }),
    )
    return { ok, locations: diagnosis.locations, checks }
  }

  async #printPolicy(job: Job): Promise<AccessPolicy> {
    const { leastPolicy } = await import('../doctor/access-policy.js')
    const policy = await leastPolicy(job, this.line.family)
    if (policy.Statement.some(({ Sid }) => Sid === 'AssumeRoles')) {
      this.note('Give AssumeRoles to your own identity, and the other statements to each role.')
    }
    if (!this.jsonEnabled()) this.logJson(policy)
    return policy
  }
}

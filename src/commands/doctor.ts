import { BaseCommand } from '../cli/base-command.js'
import { nextSteps } from '../cli/error-report.js'
import { familyArg } from '../cli/families/family-arg.js'
import { discoveryScope } from '../cli/inputs/discovery-scope.js'
import { readJob } from '../cli/inputs/doctor-job.js'
import { flagsOf } from '../cli/options/flags.js'
import { renderDoctor } from '../cli/views/doctor.js'
import { allRegionsFor, placesOf, scopeForClusters } from '../clusters/discovery/scope.js'
import { EXIT } from '../common/errors.js'
import type { AccessPolicy } from '../doctor/access-policy.js'
import type { Job } from '../doctor/job.js'

export default class Doctor extends BaseCommand {
  static override summary = 'Check this host, AWS access and every HSM.'
  static override description = `It changes nothing and doesn't log in, so it can't check passwords.
Without FAMILY, it checks only this host and your AWS credentials.`
  static exitCodes = { 0: 'no problems', 6: 'a check failed' }
  static override examples = ['lockstep doctor payments', 'lockstep doctor payments --print-policy']
  static override args = familyArg
  static override flags = flagsOf('doctor')

  async run(): Promise<object> {
    const { flags } = await this.parse(Doctor)
    const job = readJob(flags, await discoveryScope(flags), this.line)
    if (flags['print-policy']) return this.#printPolicy(job)
    const { runChecks } = await import('../doctor/run-checks.js')
    const checks = await runChecks(job)
    const ok = checks.every(({ status }) => status !== 'failure')
    if (!ok) process.exitCode = EXIT.issues
    this.log(renderDoctor(checks, process.stdout.columns))
    return { ok, checks: checks.map(({ next, ...check }) => ({ ...check, next: nextSteps(next) })) }
  }

  async #printPolicy(job: Job): Promise<AccessPolicy> {
    const { leastPolicy } = await import('../doctor/access-policy.js')
    const scope = scopeForClusters(job.scope, job.clusters)
    const places = placesOf(scope, await allRegionsFor(scope))
    const policy = leastPolicy(job, places, this.line.family)
    if (places.some(({ roleArn }) => roleArn !== undefined)) {
      this.note('The assumed role needs its own policy. To print it, run this without --role-arn and --accounts.')
    }
    if (job.store?.form.kind === 'secretsmanager') {
      this.note('If a secret has a customer managed key, also allow kms:Decrypt and kms:GenerateDataKey on the key.')
    }
    if (!this.jsonEnabled()) this.logJson(policy)
    return policy
  }
}

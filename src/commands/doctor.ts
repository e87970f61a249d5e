import { BaseCommand } from '../cli/base-command.js'
import { discoveryScope } from '../cli/discovery-scope.js'
import { readJob } from '../cli/doctor-job.js'
import { exitCodes, paragraph } from '../cli/exit-codes.js'
import { familyArg } from '../cli/families/family-arg.js'
import { flagsOf } from '../cli/options/flags.js'
import { parseClusterRef } from '../cli/options/values.js'
import { type AccessPolicy, leastPolicy } from '../domain/access-policy.js'
import { EXIT } from '../domain/errors.js'
import { placesOf } from '../domain/places.js'
import { type Checked, examineHost } from '../use-cases/doctor/examine-host.js'
import { usedServices } from '../use-cases/doctor/used-services.js'
import { scopeForClusters } from '../use-cases/scope-for-clusters.js'

interface DoctorDocument {
  /** Whether nothing fails. */
  readonly ok: boolean
  readonly checks: readonly Checked[]
}

export default class Doctor extends BaseCommand {
  static override summary = 'Say whether this host can do the job, before a rotation is begun.'
  static override description = `${paragraph(
    'Looks at this machine, the utility, AWS, the credential store and every HSM, and changes nothing. It takes the flags of',
    'rotate start: without them it looks at the host alone. No HSM is logged in to. A SECRET is fetched and forgotten, but',
    'for what is typed or comes from a command.',
  )}

${exitCodes({
  0: 'nothing fails, though there may be warnings',
  2: 'a flag is wrong',
  6: 'something fails; beneath it stands what to do',
})}`
  static override examples = [
    '<%= config.bin %> <%= command.id %>',
    '<%= config.bin %> <%= command.id %> payments',
    '<%= config.bin %> <%= command.id %> --source us-east-1/cluster-aaaaaaaaaaa --destination eu-west-1/cluster-bbbbbbbbbbb --store file:credentials.age',
    '<%= config.bin %> <%= command.id %> --print-policy --store secretsmanager:hsm/app --lock dynamodb:hsm-rotations',
  ]
  static override args = familyArg
  static override flags = flagsOf(
    'CLUSTERS',
    'OFFICER',
    'STORE',
    'NOTIFICATIONS',
    'AWS',
    'file',
    'user',
    'new-password',
    'current-password',
    'lock',
    'print-policy',
  )

  async run(): Promise<DoctorDocument | AccessPolicy> {
    const { flags } = await this.parse(Doctor)
    const clusters = [...(flags.source === undefined ? [] : [flags.source]), ...(flags.destination ?? [])]
    const refs = clusters.map(parseClusterRef)
    const scope = await discoveryScope(flags, this.wiring)
    const job = readJob(flags, refs, scope, this.wiring)
    if (flags['print-policy']) {
      const places = placesOf(scopeForClusters(scope, refs), this.wiring.regions().all)
      const used = usedServices(job, places, process.env)
      const policy = leastPolicy(used)
      if (places.some(({ roleArn }) => roleArn !== undefined)) {
        this.note('The role that is assumed needs a policy of its own: lockstep doctor --print-policy')
      }
      if (used.storeSecret !== null) {
        this.note('Where the secret has a key of your own, allow kms:Decrypt and kms:GenerateDataKey on that as well.')
      }
      if (!this.jsonEnabled()) this.logJson(policy)
      return policy
    }
    const checks = await examineHost(job, await this.wiring.host())
    const isFine = checks.every(({ status }) => status !== 'failure')
    if (!isFine) process.exitCode = EXIT.differences
    if (!this.jsonEnabled()) {
      const { renderDoctor } = await import('../cli/views/doctor.js')
      this.log(renderDoctor(checks, process.stdout.columns))
    }
    return { ok: isFine, checks }
  }
}

import { discoverAgain, discoverUnseen } from '../../cli/discover-again.js'
import { exitCodes } from '../../cli/exit-codes.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { readOfficers, resolveOfficers } from '../../cli/officers.js'
import { flagsOf, type SomeFlagValues } from '../../cli/options/flags.js'
import { requireFlags } from '../../cli/options/required.js'
import { isGenerated, readPasswordFlag, resolvePasswords } from '../../cli/passwords.js'
import { RotationCommand, WRITE_OPTIONS } from '../../cli/rotation-command.js'
import { type RotationTarget, readTarget } from '../../cli/rotation-target.js'
import { runOptions } from '../../cli/run-options.js'
import { readSigning, type SigningFlagValues } from '../../cli/signing.js'
import type { PlanContext } from '../../cli/views/plan.js'
import { refOf, withRole } from '../../domain/cluster.js'
import { usageError } from '../../domain/errors.js'
import { MAX_SESSIONS } from '../../domain/hsm-console.js'
import { pathLengths } from '../../domain/rotation/critical-path.js'
import { expectedRefusals } from '../../domain/rotation/expected-refusals.js'
import type { RotationDocument } from '../../domain/rotation/outcome.js'
import { type RotationPlan, spreadBy, spreadOf } from '../../domain/rotation/plan.js'
import type { PlanFile } from '../../domain/rotation/plan-file.js'
import { describePlaces } from '../../use-cases/rotation/describe-plan.js'
import { planAlone, type Staff } from '../../use-cases/rotation/open/plan.js'
import { refuseEqual } from '../../use-cases/rotation/open/planned-passwords.js'
import { startRotation } from '../../use-cases/rotation/open/start.js'

export default class RotateStart extends RotationCommand {
  static override summary = 'Give users a new password on every HSM of cloned clusters, and prove it by login.'
  static override description =
    `Nothing is changed before every check has passed and the question is answered. From then on a journal knows
what was done; a run that stops is resumed with rotate resume.

A SECRET is prompt, env:NAME, file:PATH, command:CMD or secretsmanager:ID[#KEY]; never a password itself.

${exitCodes({
  0: 'every HSM holds the new password, proved by login',
  1: 'unexpected failure; rotate status shows how things stand',
  2: 'a flag is wrong',
  3: 'declined, or refused for a fact found by asking; nothing has changed',
  4: 'paused; rotate resume goes on',
  5: 'another rotation works on one of the clusters, or is not finished there',
  6: 'completed with debt: HSMs that --allow-unreachable names stayed behind; or the --after-change command failed',
  130: 'interrupted before anything changed',
})}`
  static override usage = [
    '--source CLUSTER --destination CLUSTER... --user CU:NAME... --officer NAME --officer-password SECRET --new-password SECRET|generate --store STORE',
    '--plan FILE --officer NAME --officer-password SECRET --new-password SECRET|generate --store STORE',
  ]
  static override examples = [
    '<%= config.bin %> <%= command.id %> payments',
    '<%= config.bin %> <%= command.id %> --source us-east-1/cluster-aaaaaaaaaaa --destination eu-west-1/cluster-bbbbbbbbbbb --user CU:app_crypto --officer admin --officer-password prompt --new-password generate --store file:credentials.age --store-passphrase prompt',
    '<%= config.bin %> <%= command.id %> --plan plan.json --officer us-east-1/cluster-aaaaaaaaaaa=admin --officer-password us-east-1/cluster-aaaaaaaaaaa=prompt --officer eu-west-1/cluster-bbbbbbbbbbb=eu_admin --officer-password eu-west-1/cluster-bbbbbbbbbbb=env:EU_OFFICER --new-password generate --store file:credentials.age --store-passphrase prompt',
    '<%= config.bin %> <%= command.id %> --plan plan.json --officer admin --officer-password env:OFFICER --new-password CU:app_crypto=file:new.txt --store file:credentials.age --yes --json',
  ]
  static override args = familyArg
  static override flags = flagsOf(
    ...WRITE_OPTIONS,
    'CLUSTERS',
    'PACE',
    'user',
    'plan',
    'leave-out',
    'create-missing',
    'new-password',
    'current-password',
    'accept-no-way-back',
  )

  async run(): Promise<RotationDocument | Pick<PlanFile, 'plan' | 'refusedLogins' | 'criticalPaths' | 'signatures'>> {
    const { flags } = await this.parse(RotateStart)
    const options = runOptions(flags)
    const hooks = await this.wiring.hooks(flags)
    await this.notify(flags)
    const lockForm = this.lockForm(flags)
    const planFile = flags.plan === undefined ? null : await this.wiring.readPlan(flags.plan)
    requireFlags(flags, {
      ...(flags.plan === undefined && { source: 'us-east-1/cluster-aaaaaaaaaaa', user: 'CU:app_crypto' }),
      ...(!flags['dry-run'] && {
        officer: 'admin',
        'new-password': 'generate',
        store: 'file:/path/to/credentials.age',
      }),
    })
    const expected = planFile?.plan ?? null
    const spread = expected === null ? flags.spread : spreadOf(expected)
    if (expected !== null && flags.spread !== spread && 'spread' in this.typed) {
      throw usageError(
        'PLAN_HAS_ANOTHER_SPREAD',
        `--spread ${flags.spread} is not what ${flags.plan} says: ${spread}`,
        [
          'leave --spread out: the plan is carried out as it is',
          `lockstep rotate plan ${describePlaces(expected)} --spread ${flags.spread} --out FILE   makes another plan`,
        ],
      )
    }
    const target = await readTarget(flags, planFile, this.wiring, { family: this.family })
    const rules = {
      lockoutLimit: flags['lockout-limit'],
      createMissing: flags['create-missing'],
    }
    if (flags['dry-run']) {
      const { chosen, config } = await this.find(target)
      const hsms = await this.console(flags, config, chosen.roster)
      await this.noteSupport(hsms)
      const mayStay = options.mayStayBehind.hsmIds
      const how = { console: hsms, concurrency: MAX_SESSIONS }
      const planned = await planAlone(chosen, target.users, how, rules, mayStay, await this.staff(flags, target))
      const { behind, signatures } = planned
      const plan = spreadBy(planned.plan, spread)
      const byCurrent = flags['current-password'] !== undefined
      await this.showPlan(plan, {
        byCurrent,
        lost: chosen.lost,
        behind,
        signatures,
        bakeMs: options.bakeMs,
      })
      return {
        plan,
        refusedLogins: expectedRefusals(plan, byCurrent, behind),
        criticalPaths: pathLengths(plan),
        ...(signatures.length === 0 ? {} : { signatures }),
      }
    }
    const next = readPasswordFlag('--new-password', flags['new-password'])
    const given = readPasswordFlag('--current-password', flags['current-password'])
    const clusters = [target.request.source, ...target.request.destinations]
    const { leaveOut } = target.request
    const officers = readOfficers(flags, clusters, [], leaveOut)
    const signing = await readSigning(
      flags,
      { clusters: [...clusters, ...leaveOut], officers, users: target.users },
      this.wiring,
    )
    const secrets = await this.wiring.secrets()
    const officerOf = await resolveOfficers(officers, secrets)
    const store = await this.openStore(flags, secrets)
    const currentPasswords = await resolvePasswords(given, target.users, secrets)
    const newPasswords = await resolvePasswords(next, target.users, secrets)
    refuseEqual(newPasswords, currentPasswords)

    const { chosen, config } = await this.find(target)
    const hsms = await this.console(flags, config, chosen.roster)
    await this.noteSupport(hsms)
    const taking = [chosen.source, ...chosen.destinations]
    await this.noteWho(flags, { clusters: taking.map(withRole), scope: target.scope, officers, signing }, hsms)
    this.noteLocalLock(lockForm, 'rotation')
    if (store.onThisMachine) this.note(`${store.description} is lost when this machine is.`)
    return this.begin(this.lockChoice(lockForm, flags, config.utility), async ({ settle, ...ports }) =>
      startRotation(
        {
          chosen,
          users: target.users,
          rules,
          spread,
          options,
          newPasswords,
          newCredential: isGenerated(next) ? 'generated' : 'given',
          isGenerated: next.forms.some(({ form }) => form.kind === 'generate'),
          currentPasswords,
          expected,
          planFile: planFile ?? undefined,
          retryOfficer: flags['retry-officer'],
          config,
        },
        {
          ...ports,
          console: hsms,
          officerOf,
          signing,
          lockoutLimit: rules.lockoutLimit,
          concurrency: MAX_SESSIONS,
          store,
          hooks,
          operator: await this.wiring.operator(flags.yes),
          discover: discoverAgain(target.scope, taking.map(refOf), this.wiring),
          discoverUnseen: discoverUnseen(target.scope, refOf(chosen.source), this.wiring),
          showPlan: async (plan, byCurrent, behind, signatures) => {
            await settle()
            await this.showPlan(plan, {
              byCurrent,
              lost: chosen.lost,
              behind,
              signatures,
              bakeMs: options.bakeMs,
            })
          },
        },
      ),
    )
  }

  /** Who does the work and who signs, as far as a dry run is told: it needs no password. */
  private async staff(
    flags: SomeFlagValues<'OFFICER'> & SigningFlagValues,
    { request, users }: RotationTarget,
  ): Promise<Staff | null> {
    if (flags.officer === undefined) return null
    const clusters = [request.source, ...request.destinations]
    const officers = readOfficers(
      { ...flags, 'officer-password': flags['officer-password'] ?? ['prompt'] },
      clusters,
      [],
      request.leaveOut,
    )
    const signing = await readSigning(
      flags,
      { clusters: [...clusters, ...request.leaveOut], officers, users },
      this.wiring,
    )
    const known = new Map(officers.map(({ cluster, user }) => [cluster.clusterId, user]))
    return { signing, officerOf: (clusterId) => known.get(clusterId) ?? { type: 'CO', name: '' } }
  }

  private async showPlan(plan: RotationPlan, context: PlanContext): Promise<void> {
    const { renderPlan } = await import('../../cli/views/plan.js')
    this.note(renderPlan(plan, context))
  }
}

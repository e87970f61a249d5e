// Runs the tests of a confirmed plan: one that tries the access to Secrets Manager, then those of
// the HSMs, the others of Secrets Manager, and last the rehearsals, which need both.

import type { Aws } from '../aws/aws.js'
import { hasCode, type LockstepError } from '../core/errors/errors.js'
import { type GuardedIo, withInterruptGuard } from '../core/io/interrupt-guard.js'
import type { Io } from '../core/io/io.js'
import type { HsmUserRef } from '../core/model/hsm-user.js'
import type { Step } from '../core/steps/step.js'
import { AdminPasswords } from '../family/context/admin-passwords.js'
import { type AdminPasswordFlag, PROMPT_SOURCE } from '../family/settings/password-source.js'
import { HSM_PORTS } from '../hsm/client-config/installation.js'
import { findProgram } from '../hsm/common/program.js'
import { findUnreachable } from '../hsm/common/routes.js'
import { openClient } from '../hsm/open-client.js'
import { type Assumption, CANCELED, runTest, type Testbed, type TestOutcome } from './assumption.js'
import { FamilyTestbed } from './family-testbed.js'
import { HsmTestbed, type TestbedDependencies, type TestClusters } from './hsm-testbed.js'
import { judgeKilledSession, type KilledSession } from './killed-session.js'
import { changesHsms, findClusters, type SelftestPlan } from './plan.js'
import { Recording } from './report.js'
import { SecretsWaiter, SecretTestbed } from './secret-testbed.js'
import { addVerdicts, type SelftestResult, type TestResult } from './verdict.js'

interface SelftestOptions {
  readonly aws: Aws
  readonly io: Io
  readonly admin: HsmUserRef
  readonly adminPasswords: readonly AdminPasswordFlag[]
  /**
   * Asks a person to take a manual step. It's null if nobody is there to ask, which skips the tests
   * that have such a step.
   */
  readonly askPerson: TestbedDependencies['askPerson'] | null
  onStart(assumption: Assumption, position: number): void
  onEnd(result: TestResult): void
}

/** One run of `lockstep selftest`. */
export class SelftestRun {
  /** Collects what `--out` writes. */
  readonly recording = new Recording()
  readonly #io: GuardedIo
  readonly #tests: TestResult[] = []
  readonly #chores: Step[] = []
  readonly #leftoverUsers: string[] = []
  readonly #cleanUpErrors: LockstepError[] = []
  readonly #waiter: SecretsWaiter
  #clusters: TestClusters
  /** The ID of the first test of Secrets Manager, if it had an error such as a missing permission. */
  #accessBlocker: string | null = null
  #killedSession: KilledSession | null = null

  constructor(
    private readonly plan: SelftestPlan,
    private readonly options: SelftestOptions,
  ) {
    this.#io = withInterruptGuard(options.io)
    this.#waiter = new SecretsWaiter(this.#io, plan.simulated)
    this.#clusters = plan.clusters
  }

  /**
   * Runs the tests. Once the first has begun, errors and signals become part of the result.
   * @throws {LockstepError} if the utility is missing, or the admin's password can't be read
   */
  async run(): Promise<SelftestResult> {
    const { hsmTests, secretTests, rehearsals, installation } = this.plan
    // A plan that has only tests of Secrets Manager needs no utility and no admin.
    const hsms = hsmTests.length > 0 ? await this.#prepareHsms() : null
    const newSecretTestbed = () => this.#newSecretTestbed()
    const prerequisites = secretTests.filter(({ isPrerequisite }) => isPrerequisite)
    const laterSecretTests = secretTests.filter(({ isPrerequisite }) => !isPrerequisite)
    this.#accessBlocker = await this.#runSequentially(prerequisites, newSecretTestbed)
    const hsmBlocker =
      hsms && (await this.#runSequentially(hsmTests, ({ id }) => this.#newHsmTestbed(hsms, id)))
    const secretBlocker = await this.#runSequentially(
      laterSecretTests,
      newSecretTestbed,
      this.#accessBlocker,
    )
    if (hsms) {
      const newTestbed = ({ id }: Assumption<FamilyTestbed>) =>
        new FamilyTestbed(this.#newHsmTestbed(hsms, id), this.#newSecretTestbed(), installation)
      await this.#runSequentially(rehearsals, newTestbed, hsmBlocker ?? secretBlocker)
      // If the utility can't start, the first test has said so.
      this.recording.utilityVersion = await hsms.client.readVersion().catch(() => null)
    }
    return addVerdicts(installation.utility, {
      tests: this.#tests,
      killedSession: this.#killedSession,
      requiredHostConfig: hsms?.client.requiredHostConfig?.() ?? null,
      canceled: this.#io.wasInterrupted,
      cleanUpErrors: this.#cleanUpErrors,
      chores: this.#chores,
      leftoverUsers: this.#leftoverUsers,
    })
  }

  async #prepareHsms(): Promise<TestbedDependencies> {
    const { installation } = this.plan
    const clientOptions = {
      ...installation,
      io: this.#io,
      listedClusters: () => this.#clusters,
      transcript: this.recording.transcript,
    }
    await findProgram(clientOptions)
    return {
      client: await openClient(clientOptions),
      isCutOff: async (target) =>
        (await findUnreachable([target], HSM_PORTS[installation.utility], [])) !== null,
      io: this.#io,
      readAdmin: await this.#readAdminPasswords(),
      readClusters: () => this.#readClusters(),
      askPerson: async (step) => (await this.options.askPerson?.(step)) ?? false,
    }
  }

  /** Returns the testbed for the test `id`, and begins that test's recording. */
  #newHsmTestbed(dependencies: TestbedDependencies, id: string): HsmTestbed {
    const prefix = `${this.plan.prefix}${this.#tests.length}_`
    this.recording.beginTest({ id, prefix, admin: this.options.admin.name }, this.#clusters)
    return new HsmTestbed(dependencies, this.#clusters, prefix)
  }

  #newSecretTestbed(): SecretTestbed {
    return new SecretTestbed(this.options.aws, this.plan.regions, this.#waiter)
  }

  /**
   * Runs tests one after the other, each on a new testbed, and collects their results.
   * @param earlierBlocker the ID of an earlier test whose error keeps these from running
   * @returns the ID of the test whose error keeps later ones from running, if any
   */
  async #runSequentially<T extends Testbed>(
    assumptions: readonly Assumption<T>[],
    createTestbed: (assumption: Assumption<T>) => T,
    earlierBlocker: string | null = null,
  ): Promise<string | null> {
    let blockedBy = earlierBlocker
    for (const assumption of assumptions) {
      const skipped = this.#findReasonToSkip(assumption, blockedBy)
      if (skipped) {
        this.#addResult(assumption, skipped)
        continue
      }
      this.options.onStart(assumption, this.#tests.length + 1)
      const testbed = createTestbed(assumption)
      const { testOutcome, cleanUpError } = await runTest(assumption, testbed, this.#io)
      this.#addResult(assumption, testOutcome)
      this.#chores.push(...(testbed.chores ?? []))
      this.#leftoverUsers.push(...(testbed.leftoverUsers ?? []))
      this.#killedSession ??= judgeKilledSession(testbed.killedSessionMs ?? null, testOutcome)
      if (cleanUpError) this.#cleanUpErrors.push(cleanUpError)
      if (cleanUpError || blocksLaterTests(assumption, testOutcome)) blockedBy = assumption.id
    }
    return blockedBy
  }

  #findReasonToSkip({ manualStep }: Assumption, blockedBy: string | null): TestOutcome | null {
    if (this.#io.wasInterrupted) return CANCELED
    // Without Secrets Manager, the whole run must be repeated, so a paid HSM would be wasted.
    const blocker = blockedBy ?? (manualStep ? this.#accessBlocker : null)
    if (blocker) return { outcome: 'skipped', reason: `the test "${blocker}" had an error` }
    if (manualStep && this.options.askPerson === null)
      return { outcome: 'skipped', reason: '--yes leaves out the steps that need you' }
    return null
  }

  #addResult({ id, claim, basis, otherwise }: Assumption, testOutcome: TestOutcome): void {
    const result = { id, claim, basis, otherwise, ...testOutcome }
    this.#tests.push(result)
    this.options.onEnd(result)
  }

  /** Reads the passwords before the first test, so that no prompt comes in the middle of one. */
  async #readAdminPasswords(): Promise<TestbedDependencies['readAdmin']> {
    const { aws, io, admin, adminPasswords } = this.options
    const clusters = this.plan.clusters.map(({ clusterId, region, profile }) => ({
      clusterId,
      region,
      profile: profile ?? undefined,
      admin,
      adminPassword: PROMPT_SOURCE,
    }))
    const passwords = new AdminPasswords('test cluster', clusters, adminPasswords, {
      aws,
      io,
    })
    if (changesHsms(this.plan)) for (const cluster of clusters) await passwords.read(cluster)
    return async ({ clusterId }) => {
      const cluster = clusters.find((candidate) => candidate.clusterId === clusterId)
      if (cluster === undefined) throw new Error(`${clusterId} isn't part of the plan`)
      return { user: admin, password: await passwords.read(cluster) }
    }
  }

  async #readClusters(): Promise<TestClusters> {
    const { aws } = this.options
    const refs = this.#clusters.map(({ clusterId, region, profile }) => ({
      clusterId,
      region,
      ...(profile && { profile }),
    }))
    this.#clusters = await aws.uninterrupted(() => findClusters(aws, refs))
    this.recording.addListing(this.#clusters)
    return this.#clusters
  }
}

/**
 * Tells whether the later tests must be skipped, because a prerequisite had an error or the admin
 * was refused. After a refusal, each further test would cost the admin another failed login.
 */
function blocksLaterTests({ isPrerequisite }: Assumption, testOutcome: TestOutcome): boolean {
  return 'error' in testOutcome && (isPrerequisite || hasCode(testOutcome.error, 'ADMIN_REFUSED'))
}

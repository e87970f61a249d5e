// A family that exists only for one rehearsal. Its settings are in memory, so none of the hooks,
// receivers, states or secrets of lockstep.yaml can be reached from here.

import assert from 'node:assert/strict'
import { resolve } from 'node:path'
import { catchExpected, settleAll } from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import { systemClock } from '../core/io/clock.js'
import type { Io, RunEvent } from '../core/io/io.js'
import type { HsmUserRef } from '../core/model/hsm-user.js'
import type { Credential } from '../core/model/password.js'
import { Skip } from '../core/model/skip.js'
import type { ShellResult } from '../core/os/shell.js'
import { Secret } from '../core/text/secret.js'
import { Families } from '../family/context/families.js'
import { type FamilyContext, openFamily } from '../family/context/family.js'
import { readSecrets } from '../family/secrets/published-secret.js'
import { registerPassword } from '../family/settings/password-source.js'
import { resolveSettings } from '../family/settings/resolve-settings.js'
import { familySchema } from '../family/settings/schema.js'
import { type FamilySettings, scopeOf } from '../family/settings/settings.js'
import { SETTINGS_FILE } from '../family/settings/settings-file.js'
import type { HsmSession } from '../hsm/api/hsm-client.js'
import type { Installation } from '../hsm/client-config/installation.js'
import type { Testbed } from './assumption.js'
import { SkipTestError } from './assumption.js'
import { type HsmTestbed, KILLED_SESSION_LIMIT_MS, logInToTestbed } from './hsm-testbed.js'
import { newSecretName, type SecretTestbed } from './secret-testbed.js'

/** The commands of the family's hooks. No shell runs them: `#runHook` does. */
const HOOKS = { 'before-change': 'stop', 'after-change': 'start' }

/** Makes the throwaway family of one rehearsal, and opens it as a command would. */
export class FamilyTestbed implements Testbed {
  /**
   * How long after the kill the last password was sent to the application's HSMs. It's 0 if only one
   * was sent, and null if none was.
   */
  killedSessionMs: number | null = null
  #settings: FamilySettings | null = null
  /** The session that stands in for an application, until `before-change` kills it. */
  #application: HsmSession | null = null

  constructor(
    readonly hsms: HsmTestbed,
    private readonly secrets: SecretTestbed,
    private readonly installation: Installation,
  ) {}

  /** Returns the Regions of the two clusters, and skips the test unless those differ. */
  requireTwoRegions(): { source: RegionName; standby: RegionName } {
    const { target, clone } = this.hsms
    if (target.region === clone.region) throw new SkipTestError('both clusters are in one Region')
    return { source: target.region, standby: clone.region }
  }

  /**
   * Creates the family: in each Region an empty state, and a secret with the application's password.
   * @param secondUser makes it a family with `alternate`
   */
  async createFamily(application: Credential, secondUser?: HsmUserRef): Promise<void> {
    const [state, secret] = [newSecretName(), newSecretName()]
    const [source, ...destinations] = await this.#describeClusters()
    const entry = familySchema.parse({
      source,
      destinations,
      users: [application.user, secondUser].flatMap((user) => user?.name ?? []),
      alternate: secondUser !== undefined,
      state: `secretsmanager:${state}`,
      secret,
      'search-regions': this.hsms.clusters.map(({ region }) => region),
      ...HOOKS,
    })
    const settings = {
      ...resolveSettings('selftest', entry, resolve(SETTINGS_FILE)),
      ...this.installation,
      waitForLogoutMs: KILLED_SESSION_LIMIT_MS,
    }
    this.#settings = settings
    const { user, password } = application
    const text = new Secret(JSON.stringify({ username: user.name, password: password.reveal() }))
    for (const region of settings.regions) {
      await this.secrets.createIn(scopeOf(settings, region), state)
      await this.secrets.createIn(scopeOf(settings, region), secret, text)
    }
  }

  /** Logs in on the first target, and stays logged in until `before-change` kills the utility. */
  async startApplication(credential: Credential): Promise<void> {
    this.#application = await this.hsms.open()
    await logInToTestbed(this.#application, this.hsms.target, credential)
  }

  /**
   * Opens the family anew, as each command does. It first waits until reads show the earlier writes,
   * since nobody types commands as quickly as a rehearsal. A failback that came too soon after its
   * failover wouldn't see the outage.
   */
  async open(): Promise<FamilyContext> {
    if (this.#settings === null) throw new Error('the rehearsal has no family yet')
    await this.secrets.settle()
    const { io } = this.hsms.dependencies
    const quietIo: Io = {
      signal: io.signal,
      askSecret: (question, options) => io.askSecret(question, options),
      report: (event) => this.#onEvent(event),
    }
    return openFamily(this.#settings, quietIo, {
      services: {
        aws: this.secrets.aws,
        openClient: async () => this.hsms.client,
        runShell: (command) => this.#runHook(command),
      },
    })
  }

  /** Opens the family for a command that can work on several. */
  openAsFamilies(skip = Skip.NOTHING): Promise<Families> {
    return Families.open(['selftest'], () => this.open(), skip)
  }

  /**
   * Does what an application does when it starts: reads its Region's secret, and logs in with a new
   * session. The test fails unless that works on every target, with the same credential.
   * @returns that credential
   */
  async assertApplicationsWork(): Promise<Credential> {
    const family = await this.open()
    const secrets = await settleAll(
      family.settings.regions.map((name) => readSecrets(family, name)),
    )
    const credential = secrets[0]?.[0]?.credential
    assert.ok(credential, 'The secret is empty.')
    assert.ok(
      secrets.flat().every((secret) => secret.hasOneOf([credential])),
      "The Regions' secrets differ.",
    )
    await this.hsms.assertAcceptedEverywhere(credential)
    return credential
  }

  /** Deletes the secrets, and the users with their keys. Each is tried even if the other fails. */
  async cleanUp(): Promise<void> {
    const secretsError = await catchExpected(this.secrets.cleanUp())
    const hsmsError = await catchExpected(this.hsms.cleanUp())
    if (hsmsError) throw hsmsError.appendRemedy(secretsError?.remedy ?? null)
    if (secretsError) throw secretsError
  }

  /** Returns the clusters as lockstep.yaml would list them. */
  #describeClusters(): Promise<object[]> {
    return settleAll(
      this.hsms.clusters.map(async (cluster) => {
        const { user, password } = await this.hsms.dependencies.readAdmin(cluster)
        const { kind, value } = registerPassword(password)
        return {
          cluster: `${cluster.region}/${cluster.clusterId}`,
          profile: cluster.profile ?? undefined,
          admin: user.name,
          'admin-password': `${kind}:${value}`,
        }
      }),
    )
  }

  /** Stands in for the shell. The first stage is the application's, so its hook does the kill. */
  async #runHook(command: string): Promise<ShellResult> {
    if (command === HOOKS['before-change'] && this.#application) {
      await this.hsms.kill(this.#application)
      this.#application = null
    }
    return { error: null, output: Buffer.alloc(0) }
  }

  /**
   * Shows only a command's waits, and times its writes after the kill. The rotation repeats a write
   * for as long as the HSMs keep the session, so the last one shows how long that was.
   */
  #onEvent(event: RunEvent): void {
    const { dependencies, killedAt, target } = this.hsms
    if (event.type === 'wait-started' || event.type === 'wait-ended') dependencies.io.report(event)
    if (event.type !== 'write' || killedAt === null) return
    if (!target.hsms.some(({ hsmId }) => event.hsmIds.includes(hsmId))) return
    this.killedSessionMs = this.killedSessionMs === null ? 0 : systemClock.now() - killedAt
  }
}

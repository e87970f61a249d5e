import type { RegionName } from '../../src/common/ids.js'
import type { Secret } from '../../src/simulator/aws/secrets.js'
import { LOCKS_AT } from '../world/fleet.js'
import { secretOf } from '../world/passwords.js'
import type { World } from '../world/world.js'
import type { Aws } from './aws.js'

export const HOME = 'us-east-1' as RegionName
export const SECOND = 'eu-west-1' as RegionName
export const THIRD = 'ap-southeast-2' as RegionName
export const REGIONS = [HOME, SECOND, THIRD]

/** Each Region has a KMS key of its own. */
export const keyIn = (region: string): string => `alias/${region}`

/** The secret of one user. */
interface Named {
  readonly name: string
  readonly user: string
}

/** Judges by what the HSMs and the secrets contain, never by what lockstep says. */
export class Judge {
  readonly violations = new Set<string>()
  readonly #atHome: ReadonlyMap<string, Secret | undefined>

  constructor(
    private readonly world: World,
    private readonly aws: Aws,
    private readonly secrets: readonly Named[],
  ) {
    this.#atHome = new Map(secrets.map(({ name }) => [name, aws.copyIn(HOME, name)]))
  }

  /** Notes a violation unless a fact holds. */
  require(holds: boolean, violation: string): void {
    if (holds || this.violations.has(violation)) return
    this.violations.add(violation)
    this.world.note(`VIOLATION: ${violation}`)
  }

  /** No password is lost, and home's secret is still the one that it was. */
  afterChange(): void {
    for (const { name, user } of this.secrets) {
      const isKept = this.aws.copyIn(HOME, name) === this.#atHome.get(name)
      this.require(isKept, `${name} was deleted or overwritten at home`)
      const texts = REGIONS.flatMap((region) => labeledTexts(this.aws.copyIn(region, name)))
      for (const { id, accounts } of this.world.hsms) {
        const password = accounts.get(user)?.password
        if (password === undefined || password === this.world.adminPassword) continue
        const whole = new RegExp(`${secretOf(password).reveal()}\\b`)
        const isStored = texts.some((text) => whole.test(text))
        this.require(isStored, `no label has the password of ${user} on ${id}`)
      }
    }
  }

  /** Applications are started only where their own Region's secret logs in. */
  atStartOfApplications(region: string): void {
    this.#requireLogin(region, 'was started')
  }

  /** The same for a Region that a check calls ready. */
  whenCalledReady(region: string): void {
    this.#requireLogin(region, 'was called ready')
  }

  /** The counter of the highest note in these Regions, summed over the secrets. */
  notesIn(regions: readonly RegionName[]): number {
    return this.secrets
      .map(({ name }) =>
        regions
          .flatMap((region) => labeledTexts(this.aws.copyIn(region, name), 'LOCKSTEP_STATE'))
          .map((text) => Number(/"counter":(\d+)/.exec(text)?.[1] ?? 0)),
      )
      .reduce((sum, counters) => sum + Math.max(0, ...counters), 0)
  }

  /** The applications of these Regions run, and their own copies log in. */
  requireWorking(regions: readonly RegionName[]): void {
    for (const { region, isStopped } of this.world.clusters) {
      if (!regions.includes(region)) continue
      this.require(!isStopped, `the applications of ${region} are left stopped`)
      for (const secret of this.secrets)
        this.require(this.#logsIn(secret, region), `${secret.name} doesn't log in in ${region}`)
    }
  }

  /** One copy in these Regions is the primary, at home if possible, and the others follow it. */
  requireOnePrimary(regions: readonly RegionName[]): void {
    for (const { name } of this.secrets) {
      const copies = regions.map((region) => this.aws.copyIn(region, name))
      const home = this.#atHome.get(name)
      const primary = regions.includes(HOME) ? home : copies.find((copy) => copy?.primary === null)
      for (const [index, region] of regions.entries()) {
        const copy = copies[index]
        const status = primary?.replicas.get(region)?.replication.status
        const isLinked = copy === primary || (copy?.primary === primary && status === 'InSync')
        this.require(copy !== undefined && isLinked, `${name} in ${region} is no replica in sync`)
        const isSame =
          copy?.kmsKeyId === keyIn(region) && copy.arn === home?.arn.replace(HOME, region)
        this.require(isSame, `${name} in ${region} has lost its KMS key or its ARN`)
      }
    }
  }

  #requireLogin(region: string, event: string): void {
    for (const secret of this.secrets.filter(({ user }) => this.world.users.includes(user))) {
      const fault = this.aws.copyIn(region, secret.name)
        ? 'with a wrong secret'
        : 'without a secret'
      this.require(this.#logsIn(secret, region), `${region} ${event} ${fault}`)
    }
  }

  #logsIn({ name, user }: Named, region: string): boolean {
    const [text = '{}'] = labeledTexts(this.aws.copyIn(region, name), 'AWSCURRENT')
    const stored = JSON.parse(text).password
    return this.world.hsms
      .filter(({ cluster }) => cluster.region === region)
      .map((hsm) => hsm.account(user))
      .every(
        ({ password, failures }) => secretOf(password).reveal() === stored && failures < LOCKS_AT,
      )
  }
}

/** @param label by default, any */
const labeledTexts = (copy: Secret | undefined, label?: string): string[] =>
  Object.entries(copy?.versions.labelsByVersion ?? {})
    .filter(([, labels]) => label === undefined || labels.includes(label))
    .map(([versionId]) => copy?.versions.get(versionId, null).value)
    .map((value) => (value && 'SecretString' in value ? value.SecretString : ''))

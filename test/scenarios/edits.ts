import { renderPlan } from '../../src/cli/views/plan.js'
import type { Credential } from '../../src/core/model/password.js'
import { includesCredential, includesCredentials } from '../../src/family/secrets/credentials.js'
import type { ClusterSettings } from '../../src/family/settings/settings.js'
import type { PlanSummary } from '../../src/rotation/model/change.js'
import { textOf } from '../assertions/screens.js'
import { FIRST_PASSWORD, type Layout, settingsOf, USER } from '../world/layout.js'
import { MAX_READ_LAG_MS, RESPONSE_TIMEOUT_MS, type World } from '../world/world.js'
import type { CommandLine } from './commands.js'
import type { Log } from './log.js'
import { Random } from './random.js'
import { EVERY_MS } from './schedule-checker.js'

/** An edit of lockstep.yaml. */
export type SettingsEdit = 'add-user' | 'rename-secret' | 'swap-source'

/** The user that `add-user` adds. The HSMs have it from the start, with `FIRST_PASSWORD`. */
const ADDED_USER = { type: 'CU', name: 'app_added' } as const
const ADDED_CREDENTIAL = { user: ADDED_USER, password: FIRST_PASSWORD }

/** The edits that a scenario is going to make, and the layout that they need. */
interface EditPlan {
  readonly edits: readonly SettingsEdit[]
  readonly layout: Layout
  /** The source of all choices about edits, so that these don't affect a scenario without any. */
  readonly random: Random
}

/** Chooses a seed's edits. Most seeds have none, and keep their layout. */
export function planEdits(seed: number, layout: Layout): EditPlan {
  const random = new Random(`edits of ${seed}`)
  if (random.chance(0.6)) return { edits: [], layout, random }
  const edits: SettingsEdit[] = []
  let adapted = layout
  if (!layout.alternate && random.chance(0.55)) {
    edits.push('add-user')
    adapted = withUnlistedUser(adapted)
  }
  if (layout.secrets !== 'none' && random.chance(0.55)) {
    edits.push('rename-secret')
    // A renamed secret matters most to jobs, which few layouts have.
    if (random.chance(0.4))
      adapted = { ...adapted, settings: { ...adapted.settings, everyMs: EVERY_MS } }
  }
  const hasDestination = settingsOf(layout).members.some(({ role }) => role === 'destination')
  if (hasDestination && random.chance(0.4)) edits.push('swap-source')
  return { edits, layout: adapted, random }
}

/** The person who edits lockstep.yaml between commands, and who tells applications of a new secret. */
export class SettingsEditor {
  /** The edits so far, oldest first. */
  readonly made: SettingsEdit[] = []
  /** What the secret had when it was renamed. */
  #formerCredentials: Credential[] = []

  constructor(
    private readonly world: World,
    private readonly log: Log,
    private readonly plan: EditPlan,
  ) {}

  /** The planned edits that are still to be made. */
  get pending(): SettingsEdit[] {
    return this.plan.edits.filter((edit) => !this.made.includes(edit))
  }

  /** Whether a Region still publishes a password that the secret had when it was renamed. */
  get isFormerSecretCurrent(): boolean {
    return this.world.settings.regions
      .flatMap((region) => this.world.published(region))
      .some((credential) => includesCredential(this.#formerCredentials, credential))
  }

  /**
   * Makes each pending edit by chance, if the family is in a condition for it.
   * @returns the repair that the person runs at once, or null if other commands come first
   */
  async perhapsEdit(): Promise<CommandLine | null> {
    const { world } = this
    const { random } = this.plan
    const chosen = this.pending.filter(() => random.chance(0.6))
    if (chosen.length === 0) return null
    // What a killed run has sent may still arrive, and begin a change.
    await world.time.pass(RESPONSE_TIMEOUT_MS)
    // All hosts use the same file, so no run may go on with the former one.
    if (world.processes.some(({ state }) => state === 'running' || state === 'suspended'))
      return null
    const edits = chosen.filter((edit) => edit === 'swap-source' || isSettled(world))
    if (edits.includes('rename-secret')) this.#renameSecret()
    if (edits.includes('add-user')) this.#addUser()
    if (edits.includes('swap-source')) this.#swapSource()
    this.made.push(...edits)
    await world.time.pass(MAX_READ_LAG_MS + 1)
    if (edits.length === 0 || random.chance(0.6)) return null
    return {
      command: 'repair',
      skip: [],
      current: edits.includes('add-user') ? [ADDED_CREDENTIAL] : [],
    }
  }

  /**
   * Moves the applications before the person agrees to give them another password, but only if the
   * plan names a secret that they still read. Nobody reads the plan of a job.
   */
  onPlan({ command, current = [] }: CommandLine, plan: PlanSummary): void {
    const { world } = this
    const formerSecrets = [...world.applications.formerSecrets.values()]
    if (formerSecrets.length === 0) return
    const namesAnother = current.some(
      (given) =>
        world.applications.formerSecrets.has(world.settings.alternate ? USER : given.user.name) &&
        !includesCredential(this.#formerCredentials, given),
    )
    if (command !== 'rotate' && command !== 'rollback' && !namesAnother) return
    const text = textOf(renderPlan(plan))
    if (formerSecrets.some((name) => text.includes(name))) this.moveApplications()
  }

  /** Lets the applications read the secret that lockstep.yaml names, from their next start on. */
  moveApplications(): void {
    const { formerSecrets } = this.world.applications
    if (formerSecrets.size > 0) this.log.add('a person moves the applications to the new secret')
    formerSecrets.clear()
  }

  /** Adds a user. Its secret is usually empty, as `init` leaves it. */
  #addUser(): void {
    const { world } = this
    const { users, regions, secret } = world.settings
    const isFilled = secret !== undefined && this.plan.random.chance(0.25)
    this.log.add(`a person adds ${ADDED_USER.name}${isFilled ? ', and fills its secret' : ''}`)
    world.settings = { ...world.settings, users: [...users, ADDED_USER] }
    if (secret === undefined) return
    for (const region of regions) {
      world.cloud.send(region, 'CreateSecret', { Name: world.secretOf(ADDED_USER.name) })
      if (isFilled) world.overwriteSecret(region, FIRST_PASSWORD, ADDED_USER.name)
    }
  }

  /** Renames the secret. The new one is empty or a copy, and applications keep reading the former. */
  #renameSecret(): void {
    const { world } = this
    const { users, alternate, regions, secret } = world.settings
    const { formerSecrets } = world.applications
    const isCopied = this.plan.random.chance(0.3)
    this.log.add(`a person renames the secret${isCopied ? ', and copies its value' : ''}`)
    this.#formerCredentials = regions.flatMap((region) => world.published(region))
    for (const { name } of alternate ? [users[0]] : users)
      formerSecrets.set(name, world.secretOf(name))
    world.settings = { ...world.settings, secret: secret?.replace('payments', 'renamed') }
    for (const region of regions) {
      for (const [user, former] of formerSecrets) {
        world.cloud.send(region, 'CreateSecret', { Name: world.secretOf(user) })
        const text = world.cloud.read(region, former)
        if (isCopied && text !== null) world.cloud.write(region, world.secretOf(user), text)
      }
    }
  }

  /** Exchanges the source and one of the destinations. */
  #swapSource(): void {
    const { world } = this
    const [source, ...others] = world.settings.members
    const next = this.plan.random.pick(others.filter(({ role }) => role === 'destination'))
    this.log.add(`a person makes ${next.clusterId} the source`)
    const former: ClusterSettings = { ...source, role: 'destination' }
    const members = [
      { ...next, role: 'source' },
      ...others.map((member) => (member === next ? former : member)),
    ] as const
    const regions = [...members, ...world.settings.backupRegions].map(({ region }) => region)
    world.settings = { ...world.settings, members, regions: [...new Set(regions)] }
  }
}

/** Gives the HSMs `ADDED_USER`, and shares the keys with it, but leaves it out of lockstep.yaml. */
function withUnlistedUser(layout: Layout): Layout {
  const { users = [USER], keys = [], settings } = layout
  return {
    ...layout,
    users: [...users, ADDED_USER.name],
    keys: keys.map((key) => ({ ...key, sharedWith: [...(key.sharedWith ?? []), ADDED_USER.name] })),
    settings: { ...settings, users: settingsOf(layout).users },
  }
}

/**
 * Tells whether every Region has finished the same change, and its applications get the passwords
 * of that change. An outage may be open, and HSMs may refuse those passwords.
 */
function isSettled(world: World): boolean {
  const { regions, members } = world.settings
  const desired = world.state(members[0].region)?.decisions.at(-1)?.generation
  return regions.every((region) => {
    const state = world.state(region)
    if (!state || state.changing || state.lastPublished !== desired) return false
    return (
      state.decisions.at(-1)?.generation === desired &&
      includesCredentials(world.credentialsOf(region, desired), world.readByApplications(region))
    )
  })
}

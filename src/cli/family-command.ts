import { hasCode, LockstepError } from '../common/errors.js'
import type { RotationId } from '../common/ids.js'
import type { Problem } from '../common/problems/problem.js'
import { cutShort } from '../common/text.js'
import { type Family, openFamily } from '../family/family.js'
import {
  entryNamed,
  type FamiliesFile,
  type FamilyEntry,
  familyNamed,
  readFamilies,
} from '../family/file/read-families.js'
import { FAMILY_NAME } from '../family/file/schema.js'
import { secretVariablesOf } from '../family/members.js'
import { withOverrides } from '../family/overrides.js'
import {
  isSettingKey,
  parseSettings,
  type Settings,
  type SettingsText,
} from '../family/settings.js'
import * as parse from '../family/values.js'
import type { SecretForm } from '../secrets/secret-form.js'
import { BaseCommand } from './base-command.js'
import { messageOf } from './catalog/catalog.js'
import { type CommandLine, formatCommand } from './command-line.js'
import type { Explained } from './output.js'
import { terminalHost } from './terminal-host.js'

/** One of the families that a command works on. `line` is the command for this family alone. */
export type ChosenFamily = FamilyEntry & { readonly line: CommandLine }

/** A command for one family doesn't repeat these. */
const CHOOSING_FLAGS = ['all', 'parallel']

/**
 * Each of these names a family's own clusters, users or passwords, or decides about one rotation.
 * One family's password would be a failed login in each of the others.
 */
const FOR_ONE_FAMILY = [
  'source',
  'destination',
  'cold',
  'user',
  'alternate',
  'user-mfa',
  'store',
  'admin-store',
  'new-password',
  'current-password',
  'skip',
  'pause-before',
  'no-rollback',
]

/** A command whose settings come from its flags, then the environment, then a family. */
export abstract class FamilyCommand extends BaseCommand {
  /** The settings that the flags and the environment give. `readSettings` reads them. */
  protected overrides: Settings = {}

  /** The same settings as they were typed. */
  protected get givenText(): SettingsText {
    return Object.fromEntries(Object.entries(this.given).filter(([name]) => isSettingKey(name)))
  }

  /** Reads the settings, and opens the family. */
  protected async open(name?: string): Promise<Family> {
    return this.openWith(await this.readSettings(name))
  }

  /** Opens a family with a host that prints notices and asks. */
  protected openWith(settings: Settings): Family {
    return openFamily(settings, terminalHost(this.output))
  }

  /**
   * @param name of a family in `lockstep.yaml`
   * @param between settings that override the family's, and that the flags override
   */
  protected async readSettings(name?: string, between?: Settings): Promise<Settings> {
    const settings = await this.mergeSettings(name, between)
    this.#warnOfUnusedRoleName([settings])
    return settings
  }

  /** Like `readSettings`, without its warning, for settings that may yet be added to. */
  protected async mergeSettings(name?: string, between?: Settings): Promise<Settings> {
    const [family] = name === undefined ? [] : await this.#findFamilies([name])
    this.#readOverrides(family)
    if (family?.problem) throw new LockstepError(family.problem)
    const layers = [family?.settings, between, this.overrides]
    return layers.filter((layer) => layer !== undefined).reduce(withOverrides)
  }

  /**
   * Like `readSettings`, for a command that works only on a whole family.
   * @throws {LockstepError} `FAMILY_REQUIRED`
   */
  protected async readFamily(name: string | undefined): Promise<Settings> {
    if (name === undefined) throw new LockstepError({ code: 'FAMILY_REQUIRED' })
    return this.readSettings(name)
  }

  /**
   * For a command that takes `[FAMILY...]`: the named families, or all if there is no name. Each
   * has its settings with the flags' overrides, or its mistakes in `lockstep.yaml`. There is at
   * least one.
   * @throws {LockstepError} if the file, a name or a flag is wrong, which concerns all of them
   */
  protected async chooseFamilies(names: readonly string[]): Promise<readonly ChosenFamily[]> {
    const families = await this.#findFamilies([...new Set(names)])
    this.#readOverrides(families[0])
    const flags = this.line.flags.filter(({ name }) => !CHOOSING_FLAGS.includes(name))
    const chosen = families.map((family) => {
      const { name } = family
      const line = { ...this.line, family: name, flags }
      if (family.problem !== null) {
        return { ...family, readable: withOverrides(family.readable, this.overrides), line }
      }
      const settings = { ...withOverrides(family.settings, this.overrides), name }
      return { ...family, settings, line }
    })
    this.#warnOfUnusedRoleName(chosen.map(({ settings }) => settings ?? {}))
    return chosen
  }

  /** It's no error, because one job may serve families with a role and without. */
  #warnOfUnusedRoleName(families: readonly Settings[]): void {
    const names = families
      .filter(({ roleName, roleArn, accountsFile }) => roleName && !roleArn && !accountsFile)
      .map(({ name }) => name ?? 'this command')
    if (names.length === 0) return
    this.note(
      `Warning: --role-name has no effect on ${cutShort(names)}\n  There is no role to replace. To assume one, set role-arn or add --role-arn.`,
    )
  }

  /**
   * For a command that works on several families.
   * @throws {LockstepError} `USAGE` if a flag was given that can be right for only one
   */
  protected refuseFlagsOfOneFamily(): void {
    const flag = FOR_ONE_FAMILY.find((name) => name in this.given)
    if (flag !== undefined) throw new LockstepError({ code: 'USAGE', reason: 'one-family', flag })
  }

  #readOverrides(family: FamilyEntry | undefined): void {
    this.overrides = parseSettings(this.givenText, { region: family?.settings?.source?.region })
    this.hideVariables(secretVariablesOf(this.overrides))
    // This one is no key of lockstep.yaml.
    const roleName = this.given['role-name']
    if (typeof roleName !== 'string') return
    this.overrides = {
      ...this.overrides,
      roleName: parse.roleName(roleName, { setting: 'role-name' }),
    }
  }

  /** Without names, it finds all. */
  async #findFamilies(names: readonly string[]): Promise<readonly FamilyEntry[]> {
    // A word that isn't a family is never repeated, since it may be a misplaced password.
    const stray = new LockstepError({ code: 'USAGE', reason: 'not-a-family' })
    try {
      if (!names.every((name) => FAMILY_NAME.test(name))) throw stray
      const file = await this.readFamilies()
      if (names.length === 0) return file.families
      const families = names.map((name) => entryNamed(file, name))
      if (names.length === 1) this.line = { ...this.line, family: String(names[0]) }
      return families
    } catch (error) {
      // A password in the wrong place matters more, and may be why a word passes for a family.
      parseSettings(this.givenText)
      const comeFirst = names.every((name, index) => this.argv[index] === name)
      throw !comeFirst && hasCode(error, 'UNKNOWN_FAMILY', 'FAMILIES_MISSING') ? stray : error
    }
  }

  /** Reads `lockstep.yaml`. Hooks must not see the password variables of any family in it. */
  protected async readFamilies(): Promise<FamiliesFile> {
    const file = await readFamilies({
      file: this.given['file'] as string | undefined,
      env: this.output.env,
    })
    this.hideVariables(file.secretVariables)
    return file
  }

  /** Reads a flag that says where a secret comes from, and is no setting. */
  protected readSecretFlag(flag: string, text: string): SecretForm {
    const form = parse.secret(text, { setting: flag })
    if (form.kind === 'env') this.hideVariables([form.name])
    return form
  }

  /** The value of `--rotation`. */
  protected get rotationId(): RotationId | undefined {
    const text = this.given['rotation']
    return typeof text === 'string' ? parse.rotationId(text, { setting: 'rotation' }) : undefined
  }

  /**
   * For a command about a rotation that has begun. Without a name, this host's journal picks one of
   * the operator's families.
   */
  protected async findRotation(name: string | undefined, { awaitsStart = false } = {}) {
    const found = await this.#searchRotation(name, awaitsStart)
    this.#warnOfUnusedRoleName([found.settings])
    return found
  }

  async #searchRotation(name: string | undefined, awaitsStart: boolean) {
    const named = this.openWith(await this.mergeSettings(name))
    const { rotationId } = this
    if (awaitsStart) await named.awaitStart(rotationId)
    const journals = await named.searchJournals(rotationId)
    const choice = { rotationId, journals }
    if (journals.family === null) return { settings: named.settings, choice }
    try {
      const family = familyNamed(await this.readFamilies(), journals.family)
      this.line = { ...this.line, family: family.name }
      return { settings: withOverrides(family, this.overrides), choice }
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error
      const reason = messageOf(error.problem)
      this.note(`Warning: can't use the settings of family ${journals.family}: ${reason}`)
      return { settings: named.settings, choice }
    }
  }

  /** If only the family's name may be missing, the advice is to add it. */
  protected override async explain(error: Error): Promise<Explained> {
    const explained = await super.explain(error)
    const isNamed = this.line.family !== null || 'store' in this.given
    if (isNamed || !(error instanceof LockstepError) || !mayLackFamily(error.problem))
      return explained
    const file = await this.readFamilies().catch(() => null)
    const names = file?.families.map(({ name }) => name) ?? []
    const [family] = names
    if (family === undefined) return explained

    const text =
      names.length === 1 ? 'Add the family to the command' : `Choose one of ${cutShort(names)}`
    const command = formatCommand({ ...this.line, family }, this.line.command)
    const { code } = explained.report
    const message =
      code === 'NO_ROTATION' ? 'no rotation found on this host' : 'the family is missing'
    return { ...explained, report: { code, message, next: [{ text, command }] } }
  }
}

const mayLackFamily = (problem: Problem): boolean => {
  if (problem.code === 'NO_ROTATION' || problem.code === 'FAMILY_REQUIRED') return true
  if (problem.code !== 'FLAG_MISSING' || problem.reason !== 'settings') return false
  return problem.settings[0] === 'source' || problem.settings[0] === 'store'
}

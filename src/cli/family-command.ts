import { hasCode, LockstepError } from '../common/errors.js'
import type { RotationId } from '../common/ids.js'
import type { Problem } from '../common/problems/problem.js'
import { cutShort } from '../common/text.js'
import { type Family, openFamily } from '../family/family.js'
import { type FamiliesFile, familyNamed, readFamilies } from '../family/file/read-families.js'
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
import { formatCommand } from './command-line.js'
import type { Explained } from './output.js'
import { terminalHost } from './terminal-host.js'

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
    const family = await this.#readFamily(name).catch((error) => {
      // A password in the wrong place matters more, and may be why a word passes for a family.
      parseSettings(this.givenText)
      throw error
    })
    this.overrides = parseSettings(this.givenText, { region: family?.source?.region })
    this.hideVariables(secretVariablesOf(this.overrides))
    const layers = [family, between, this.overrides].filter((layer) => layer !== undefined)
    return layers.reduce(withOverrides)
  }

  async #readFamily(name: string | undefined): Promise<Settings | undefined> {
    if (name === undefined) return undefined
    // A word that isn't a family is never repeated, since it may be a misplaced password.
    const stray = new LockstepError({ code: 'USAGE', reason: 'not-a-family' })
    if (!FAMILY_NAME.test(name)) throw stray
    try {
      const family = familyNamed(await this.readFamilies(), name)
      this.line = { ...this.line, family: name }
      return family
    } catch (error) {
      const isFirstWord = this.argv[0] === name
      throw !isFirstWord && hasCode(error, 'UNKNOWN_FAMILY', 'FAMILIES_MISSING') ? stray : error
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
    const named = await this.open(name)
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
    const names = file?.families.map(({ settings }) => settings.name) ?? []
    const [family] = names
    if (family === undefined) return explained

    const text = names.length === 1 ? 'Add it to the command' : `Choose one of ${cutShort(names)}`
    const command = formatCommand({ ...this.line, family }, this.line.command)
    const { code } = explained.report
    const message =
      code === 'NO_ROTATION' ? 'no rotation found on this host' : 'the family is missing'
    return { ...explained, report: { code, message, next: [{ text, command }] } }
  }
}

const mayLackFamily = (problem: Problem): boolean => {
  if (problem.code === 'NO_ROTATION') return true
  if (problem.code !== 'FLAG_MISSING' || problem.reason !== 'settings') return false
  return problem.settings[0] === 'source' || problem.settings[0] === 'store'
}

import { Args, Flags } from '@oclif/core'
import pLimit from 'p-limit'
import { checkedFamily, uncheckedFamily } from '../cli/check/checked-family.js'
import type { CheckDocument, CheckedFamily } from '../cli/check/document.js'
import {
  FORMATS,
  type Format,
  formatOfFile,
  isMetrics,
  renderAs,
  renderMetrics,
} from '../cli/check/formats.js'
import { forAdvice } from '../cli/check/row.js'
import { renderCheck } from '../cli/check/table.js'
import type { CommandLine } from '../cli/command-line.js'
import { EXIT } from '../cli/exit-codes.js'
import { FamilyCommand } from '../cli/family-command.js'
import * as shared from '../cli/flags.js'
import { SharedScreen } from '../cli/fleet/shared-screen.js'
import { terminalHost } from '../cli/terminal-host.js'
import { hasCode, LockstepError } from '../common/errors.js'
import { sameUser } from '../common/hsm-user.js'
import type { CheckOptions } from '../family/actions/check.js'
import { type Family, openFamilies } from '../family/family.js'
import type { Host } from '../family/host.js'
import { declaredIn } from '../family/members.js'
import type { Settings } from '../family/settings.js'
import { requireOut, writeOut } from '../host/files/out-file.js'

/** Each has a session of AWS's utility for each of its clusters. */
const FAMILIES_AT_ONCE = 8

/** Nothing in it is secret, so the umask decides who may read it. */
const OUT_FILE = { mode: 0o666, written: 'check' } as const

export default class Check extends FamilyCommand {
  static override summary = "Find out whether each Region's applications would work right now."
  static override description =
    `Looks at clusters, users, the secret's replicas and backups, and logs in.
It changes nothing, and locks no user. Without FAMILY, it checks all families.`
  static exitCodes = { 0: 'ready', 3: "couldn't check", 6: 'not ready' }
  static override examples = ['lockstep check payments', 'lockstep check --out readiness.html']
  static override args = {
    family: Args.string({
      description: 'Families in lockstep.yaml',
      multiple: true,
      ignoreStdin: true,
    }),
  }
  static override flags = {
    ...shared.clusterFlags,
    ...shared.utilityFlag,
    user: shared.listFlag({ summary: 'User that applications log in as', helpValue: 'CU:NAME' }),
    ...shared.alternateFlag,
    ...shared.storeFlags,
    'current-password': shared.listFlag({
      summary: "Password to try instead of the store's",
      helpValue: '[USER=]SECRET',
    }),
    'no-login': Flags.boolean({
      summary: "Don't log in as the users",
      exclusive: ['current-password', 'keys'],
    }),
    keys: Flags.boolean({ summary: 'Compare the keys that the users see in each cluster' }),
    'admin-login': Flags.boolean({ summary: "Try the admin's password too" }),
    admin: shared.listFlag({
      summary: 'HSM admin',
      helpValue: '[CLUSTER=]NAME',
      helpGroup: 'client',
    }),
    'admin-password': shared.listFlag({
      summary: "That admin's password, for --admin-login",
      helpValue: '[CLUSTER=]SECRET',
      helpGroup: 'client',
    }),
    ...shared.adminStoreFlags,
    format: Flags.option({
      summary: 'By default, the extension of --out decides',
      options: FORMATS,
    })(),
    ...shared.outFlag,
    ...shared.retryFlag,
    ...shared.lockoutFlag,
    ...shared.hsmFlags,
    'response-timeout': Flags.string({
      summary: 'How long to wait for an HSM (default: 20s)',
      helpValue: 'TIME',
      helpGroup: 'client',
    }),
    ...shared.lockFlag,
  }

  readonly #screen = new SharedScreen(new AbortController())

  async run() {
    const { args, flags } = await this.parse(Check)
    const { format, out } = destinationOf(flags)
    const checkedAt = new Date().toISOString()
    const chosen = await this.#open(args.family ?? [], flags.source !== undefined)
    if (out !== undefined) await requireOut(out, 'check')
    const options = {
      login: !flags['no-login'],
      adminLogin: flags['admin-login'],
      keys: flags.keys,
      retry: flags.retry,
      currentPasswords: this.overrides.currentPasswords,
    }
    const families = await this.#checkAll(chosen, options)
    const document: CheckDocument = { schemaVersion: 1, checkedAt, families }
    if (families.some(({ state }) => state === 'unknown')) process.exitCode = EXIT.refused
    if (families.some(({ state }) => state === 'not-ready')) process.exitCode = EXIT.issues

    const screen = { line: forAdvice(this.line), verbose: flags.verbose }
    const simulated = await Promise.all(chosen.map(({ family }) => usesSimulator(family)))
    const how = { ...screen, isSimulator: simulated.includes(true) }
    const content = renderAs(format, document, how)
    if (out !== undefined) await writeOut(out, content, OUT_FILE)
    // A job's log must say why an alarm rings. Others read it, as they do a file.
    const table = isMetrics(format)
      ? renderAs('table', document, how).trimEnd()
      : renderCheck(document, screen)
    if (out !== undefined || format === 'table') this.log(table)
    else if (!this.jsonEnabled()) process.stdout.write(content)
    if (out !== undefined) this.log(`Wrote ${out}`)
    else if (isMetrics(format)) this.note(table)
    return document
  }

  /** The metrics of a check that failed as a whole have no family, and replace the last ones. */
  protected override async catch(thrown: Error): Promise<void> {
    await super.catch(thrown)
    const { format, out } = destinationOf(this.given)
    if (!isMetrics(format)) return
    const checkedAt = new Date().toISOString()
    const content = renderMetrics(format, { schemaVersion: 1, checkedAt, families: [] })
    // If the file can't be written, its time is what rings the alarm.
    if (out !== undefined) await writeOut(out, content, OUT_FILE).catch(() => undefined)
    else if (!this.jsonEnabled()) process.stdout.write(content)
  }

  #checkAll(chosen: readonly Chosen[], options: CheckOptions): Promise<CheckedFamily[]> {
    let checked = 0
    const work = pLimit(FAMILIES_AT_ONCE).map(chosen, async (one) => {
      const family = await checkOne(one, options)
      checked += 1
      return family
    })
    const canRedraw = process.stderr.isTTY && process.env['TERM'] !== 'dumb'
    if (chosen.length === 1 || !canRedraw) return work
    return this.#screen.showProgress(() => `Checked ${checked} of ${chosen.length}`, work)
  }

  /** Opens the named families, the one that the flags describe, or all. */
  async #open(names: readonly string[], hasSource: boolean): Promise<readonly Chosen[]> {
    if (names.length === 0 && hasSource) return [{ family: await this.open(), line: this.line }]
    const chosen = await this.chooseFamilies(names)
    if (chosen.length > 1) this.refuseFlagsOfOneFamily()
    const settings = chosen.flatMap((entry) =>
      entry.problem === null ? forGivenUsers(entry.settings, this.overrides) : [],
    )
    const opened = openFamilies(settings, ...this.#hostsFor(chosen.length))
    return chosen.map(({ name, problem, line }) => {
      const family = opened.find(({ settings }) => settings.name === name) as Family
      return { family: problem === null ? family : new LockstepError(problem), line }
    })
  }

  /** If there are several families, each warning and each question names its own. */
  #hostsFor(count: number): [ofAll: Host, ofOne?: (settings: Settings) => Host] {
    if (count === 1) return [terminalHost(this.output)]
    const hostOf = (family: string | null) =>
      terminalHost({
        ...this.output,
        line: { ...this.line, family },
        note: (text) => this.#screen.print(family, text),
        suspend: (question) => this.#screen.ask(family, question),
      })
    return [hostOf(null), ({ name = null }) => hostOf(name)]
  }
}

/** Without `out`, the result goes to stdout. */
const destinationOf = (flags: { format?: Format | undefined; out?: string | undefined }) => {
  const out = flags.out === '-' ? undefined : flags.out
  return { out, format: flags.format ?? (out === undefined ? 'table' : formatOfFile(out)) }
}

/** A family, or its mistakes in `lockstep.yaml`. */
interface Chosen {
  readonly family: Family | LockstepError
  readonly line: CommandLine
}

/** The family's store has nothing to say about a password that is tried for another user. */
const forGivenUsers = (settings: Settings, overrides: Settings): Settings => {
  const { store: _store, ...withoutStore } = settings
  const { users, currentPasswords, store } = overrides
  if (users === undefined || currentPasswords === undefined || store !== undefined) return settings
  const own = declaredIn(settings).users ?? users
  const isOwn = users.some((user) => own.some((other) => sameUser(user, other)))
  return isOwn ? settings : { ...withoutStore, alternate: false }
}

const usesSimulator = (family: Chosen['family']) =>
  !(family instanceof LockstepError) && family.usesSimulator()

/** What stops one family of a file stops no other. */
const checkOne = async (
  { family, line: typed }: Chosen,
  options: CheckOptions,
): Promise<CheckedFamily> => {
  const line = forAdvice(typed)
  if (family instanceof LockstepError) return uncheckedFamily(family, line)
  try {
    return checkedFamily(await family.check(options), options, { line, settings: family.settings })
  } catch (error) {
    if (line.family === null || hasCode(error, 'INTERRUPTED')) throw error
    return uncheckedFamily(error as Error, line)
  }
}

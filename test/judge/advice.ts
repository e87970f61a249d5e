import { readFileSync } from 'node:fs'
import { CommandLine as Command, type Hint, LockstepError } from '../../src/common/errors.js'
import type { RegionName } from '../../src/common/ids.js'
import type { Login } from '../../src/common/password.js'
import { includesLogin } from '../../src/regions/slots.js'
import { hasPassword } from '../../src/simulator/hsm/user.js'
import { projectPath } from '../helpers/project.js'
import { HSM_WRITES } from '../world/calls.js'
import { STATE } from '../world/layout.js'
import { MAX_READ_LAG_MS, RESPONSE_TIMEOUT_MS, type World } from '../world/world.js'
import type { Claims, CommandLine, Run } from './commands.js'
import { helpWithKeys } from './key-owners.js'
import { attempt, currentLogins, isRefusalHidden } from './recovery.js'
import { MAX_LATENCY_MS, type Trial } from './trial.js'

const MAX_STEPS = 5

/** A cold Region's start, a sync, and a command after a key's owner has helped count separately. */
const MAX_EXTRA_STEPS = 3

const MANIFEST: Record<string, { flags: object }> = JSON.parse(
  readFileSync(projectPath('oclif.manifest.json'), 'utf8'),
).commands

const COMMANDS: Record<string, CommandLine['command']> = {
  check: 'check',
  repair: 'repair',
  'rotate start': 'rotate',
  'rotate resume': 'resume',
  'rotate rollback': 'rollback',
  'rotate admin': 'admin',
  'dr failover': 'failover',
  'dr failback': 'failback',
  'keys sync': 'sync',
}

/** A command that a screen has suggested. `said` is null if it repeats the person's own command. */
interface Step {
  readonly line: CommandLine
  readonly said: string | null
  /** Whether a key's owner has just done what the screen asked for. */
  readonly isAfterHelp?: boolean
}

/** The end of a screen, and the step that has led to that screen. */
interface Screen {
  readonly next: readonly Hint[]
  readonly after: Step
}

/**
 * Promise 10: once the faults are gone, a person pastes the next step of the last command or of
 * `check`, until the family is ready. No step may do harm that it hasn't named.
 */
export async function followAdvice(trial: Trial): Promise<void> {
  const { world, judge, random } = trial
  // Exception "outdated-step": a write to a state that is still on its way would outdate any step.
  const isLate = world.calls
    .matching({ secret: STATE })
    .some(({ fault }) => fault?.endsWith('late'))
  if (isLate) await world.time.pass(RESPONSE_TIMEOUT_MS)
  let screen = !isLate && random.chance(0.7) ? lastScreen(trial) : null
  let steps = 0
  let extraSteps = 0
  while (judge.verdict === null) {
    const step = (screen && chooseStep(trial, screen)) ?? (await stepOfCheck(trial))
    if (step === null) return
    if (step.isAfterHelp || step.line.command === 'sync' || step.line.start?.length) extraSteps += 1
    else steps += 1
    if (steps > MAX_STEPS || extraSteps > MAX_EXTRA_STEPS)
      return judge.fail(10, `${steps + extraSteps - 1} steps don't make the family ready`)
    screen = { next: nextOf(await takeStep(trial, step)), after: step }
  }
}

/** Returns null if the family is ready, and has been rotated. */
async function stepOfCheck(trial: Trial): Promise<Step | null> {
  const after = { line: { command: 'check', skip: [], keys: trial.hasKeys }, said: null } as const
  const check = await attempt(trial, after.line)
  if (check === null || isRefusalHidden(trial)) return null
  const step = chooseStep(trial, { next: nextOf(check), after })
  const isReady = !(check instanceof Error) && check.summary === 'ready'
  if (step === null && !isReady)
    trial.judge.fail(10, "the family isn't ready, and check has no step")
  return step
}

/** Exception "outdated-step": the last command's screen counts only if it could know all that has happened. */
function lastScreen({ world, judge, runs }: Trial): Screen | null {
  const run = runs.at(-1)
  const end = run?.process.end
  if (run === undefined || !end || 'error' in end) return null
  const since = run.startedAt - MAX_READ_LAG_MS
  const hasOtherWrite = world.calls.all.some(
    ({ name, pid, sentAt, isAnswered }) =>
      (name === 'PutSecretValue' || HSM_WRITES.includes(name)) &&
      pid !== run.process.pid &&
      sentAt >= since - (isAnswered ? MAX_LATENCY_MS : RESPONSE_TIMEOUT_MS),
  )
  if (hasOtherWrite || judge.lastMeddledAt >= since || hasMissedDecision(world, run)) return null
  return { next: nextOf(end.value), after: { line: run.line, said: null } }
}

/** Tells whether only Regions that a run couldn't read know of the last decision. */
function hasMissedDecision(world: World, { process: { pid } }: Run): boolean {
  function lastOf(regions: readonly string[]): string | undefined {
    return regions
      .flatMap((region) => world.state(region)?.decisions.at(-1)?.at ?? [])
      .sort()
      .at(-1)
  }
  const { regions } = world.settings
  const read = regions.filter((region) =>
    world.calls.matching({ pid, region, secret: STATE }).some(({ isAnswered }) => isAnswered),
  )
  return lastOf(read) !== lastOf(regions)
}

function nextOf(result: Claims | Error | null): readonly Hint[] {
  if (result instanceof LockstepError) return result.hints
  return result === null || result instanceof Error ? [] : result.next
}

/** Of two commands, a person mostly pastes the last, but seldom one whose condition is false. */
function chooseStep(trial: Trial, { next, after }: Screen): Step | null {
  const { judge, random, log } = trial
  for (const hint of next) log.say(`    | ${String(hint).replace(/until .* UTC/, 'until TIME')}`)
  const isAfterHelp = helpWithKeys(trial, next)
  const commands = next.filter((hint) => hint instanceof Command).map(String)
  if (commands.length > 2) judge.fail(10, 'a step has more than two commands')
  if (!commands.every(isValid)) judge.fail(10, 'a step has an unknown command or flag')
  // A sentence that doesn't lead to a command is about all of them.
  const common = next.filter((hint) => typeof hint === 'string' && !hint.endsWith(':'))
  const steps = commands.flatMap((command): Step | [] => {
    const own = next[next.findIndex((hint) => String(hint) === command) - 1]
    const said = [...common, own].join(' ')
    const line = parse(trial, command, after.line)
    const isFalse =
      (said.includes('If you have lost') && random.chance(0.7)) ||
      (said.includes('If you have changed') &&
        findByHand(trial).length === 0 &&
        commands.length > 1)
    if (line === null || isFalse) return []
    return { line, said: command.startsWith('again') ? after.said : said, isAfterHelp }
  })
  return (random.chance(0.7) ? steps.at(-1) : steps[0]) ?? null
}

/** Tells whether lockstep has a command and its flags. Commands of other programs pass. */
function isValid(text: string): boolean {
  if (!text.startsWith('lockstep ')) return true
  const id = /^lockstep (.*?)( payments| --|$)/.exec(text)?.[1]?.replace(' ', ':') ?? ''
  const flags = text.match(/(?<= --)[\w-]+/g) ?? []
  return id in MANIFEST && flags.every((flag) => flag in (MANIFEST[id]?.flags ?? {}))
}

/** Returns null for a command that isn't one of `COMMANDS`, or needs a password that the person lacks. */
function parse(trial: Trial, text: string, last: CommandLine): CommandLine | null {
  function valuesOf(flag: string): string[] {
    const matches = [...text.matchAll(new RegExp(`--${flag} (\\S+)`, 'g'))]
    return matches.flatMap(([, value = '']) => value.split(','))
  }

  const command = COMMANDS[/^lockstep (.*?) payments/.exec(text)?.[1] ?? '']
  const base: CommandLine | undefined = text.startsWith('again')
    ? last
    : command && { command, skip: [] }
  // Exception "stranded-hsm": once that HSM is replaced, a person adds --retry, which no error names.
  const wasStranded = trial.judge.admins.hasHadStray && text.includes('--admin-password cluster-')
  if (base === undefined || (text.includes('--admin-password') && !wasStranded)) return null
  const line: CommandLine = {
    ...base,
    skip: [...base.skip, ...valuesOf('skip'), ...valuesOf('lost')],
    to: base.to ?? (valuesOf('to') as RegionName[]),
    ...(text.includes('--from') && { from: valuesOf('from') as RegionName[] }),
    start: base.start ?? (valuesOf('start') as RegionName[]),
    retry: text.includes('--retry') || wasStranded,
    takeOver: base.takeOver || text.includes('--take-over'),
    restart: base.restart || text.includes('--restart'),
    adminLogin: base.adminLogin || text.includes('--admin-login'),
    // The admin's password has been corrected with the other faults.
    wrongAdmin: false,
  }
  return withTyped(trial, line, valuesOf('current-password'), valuesOf('new-password'))
}

/** Adds the passwords that a person types for two flags' values. Returns null if the person lacks one. */
function withTyped(
  trial: Trial,
  line: CommandLine,
  currentSources: readonly string[],
  newSources: readonly string[],
): CommandLine | null {
  const served = trial.world.settings.regions.flatMap((region) => trial.world.served(region))
  const known = [...findByHand(trial), ...currentLogins(trial, line), ...served]
  function typedFor(source: string): Login | undefined {
    const name = /^(\w+)=/.exec(source)?.[1]
    return known.find(({ user }) => name === undefined || user.name === name)
  }

  const [current, next] = [currentSources.map(typedFor), newSources.map(typedFor)]
  if (!current.every((login) => login !== undefined) || !next.every((login) => login !== undefined))
    return null
  return {
    ...line,
    ...(current.length > 0 && { current, isTyped: true }),
    ...(next.length > 0 && { next }),
  }
}

/** Runs a step, and compares what it has done with what it has said. */
async function takeStep(trial: Trial, { line, said }: Step): Promise<Claims | Error | null> {
  const { world, judge } = trial
  const working = world.settings.regions
    .filter((region) => world.works(region) && !world.state(region)?.changing?.stopped)
    .map((region) => ({ region, served: world.served(region) }))
  const byHand = findByHand(trial)
  const hooksBefore = world.hooks.length
  const result = await attempt(trial, line)
  if (said === null) return result

  const named = /stops? the applications in (.*?) (first|for a moment)/.exec(said)?.[1] ?? ''
  for (const { region, served } of working) {
    const isStopped =
      world.hooks.slice(hooksBefore).includes(`before-change ${region}`) ||
      served.some(({ user, password }) => !world.hsms.accept(user.name, password, region))
    if (isStopped && !named.includes(region))
      judge.fail(10, `a step stops ${region}, which works, without having said so`)
  }
  const typed = [...(line.current ?? []), ...(line.next ?? [])]
  const lost = byHand.find((login) => !includesLogin(typed, login) && !isAt(trial, login))
  const replacesAll = line.command === 'rotate' || typed.length > 0
  if (lost && !(replacesAll ? /replace/ : /replaces? any password that was set by hand/).test(said))
    judge.fail(10, `a step replaces a person's password in ${lost.place}, without having said so`)
  return result
}

/** A password that a person has set, with the HSM or the Region of the secret that has it. */
interface PlacedLogin extends Login {
  readonly place: string
}

/** Finds the passwords that people have set and no state has. Those in a secret come first. */
function findByHand(trial: Trial): PlacedLogin[] {
  const { world, judge } = trial
  const { regions, users, alternate } = world.settings
  const stored = JSON.stringify(regions.map((region) => world.state(region)?.generations))
  const passwords = judge.handMade.slice(1).filter((one) => !stored.includes(`"${one.reveal()}"`))
  // Exception "idle-user": lockstep doesn't try the standby's password, and a rotation replaces it.
  const places = [
    ...regions.map((place) => ({ place, users })),
    ...world.hsms.all.map(({ hsmId, region }) => ({
      place: hsmId,
      users: alternate ? trial.servedUsers(region) : users,
    })),
  ]
  return places
    .flatMap(({ place, users }) =>
      users.flatMap((user) => passwords.map((password) => ({ place, user, password }))),
    )
    .filter((login) => isAt(trial, login))
}

function isAt({ world }: Trial, { place, user, password }: PlacedLogin): boolean {
  if (!place.startsWith('hsm-'))
    return world
      .served(place)
      .some((one) => one.user.name === user.name && one.password.equals(password))
  const row = world.hsms.in(place)[0]?.hsm.findByName(user.name)
  return row !== undefined && hasPassword(row, password.reveal())
}

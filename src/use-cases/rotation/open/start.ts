import { type Cluster, clusterFlags, leaveOutFlags } from '../../../domain/cluster.js'
import { counted } from '../../../domain/counted.js'
import { type CredentialStore, keptIn } from '../../../domain/credential-store.js'
import { cutShort } from '../../../domain/cut-short.js'
import { EXIT, NOTHING_CHANGED, OperatorError, refusal } from '../../../domain/errors.js'
import { type HsmUserRef, type UserKey, userKey } from '../../../domain/hsm-user.js'
import type { ClusterId, HsmId, RotationId, Sha256 } from '../../../domain/ids.js'
import { revivalsInWords } from '../../../domain/migration.js'
import type { Operator } from '../../../domain/operator.js'
import { GENERATED } from '../../../domain/password.js'
import { checkOfficers, type EligibilityRules, type UserMatrix } from '../../../domain/rotation/eligibility.js'
import { expectedRefusals, refusalsInWords } from '../../../domain/rotation/expected-refusals.js'
import { expectedSignatures } from '../../../domain/rotation/expected-signatures.js'
import { followReadable } from '../../../domain/rotation/follow-rotation.js'
import type { OfficerSeen, PacketEvent, RotationFacts } from '../../../domain/rotation/journal-entry.js'
import { RotationLedger } from '../../../domain/rotation/ledger.js'
import { LoginBudget } from '../../../domain/rotation/login-budget.js'
import { hashOf, type RotationPlan, type Spread, serversOf, spreadBy, spreadOf } from '../../../domain/rotation/plan.js'
import type { ReadPlan } from '../../../domain/rotation/plan-file.js'
import { type Rotation, rotationOf } from '../../../domain/rotation/rotation.js'
import {
  copiesImpossible,
  pointOfNoReturn,
  rehearsalWrites,
  wayBackInDoubt,
} from '../../../domain/rotation/way-back.js'
import type { Secret } from '../../../domain/secret.js'
import type { SerialObservation } from '../../../domain/serial-numbers.js'
import { Ceremonies, type PacketRecord } from '../ceremonies/ceremonies.js'
import { describePlaces } from '../describe-plan.js'
import type { Credentials, HsmWork, RunOptions, StartPorts } from '../ports.js'
import { RotationRun } from '../run/rotation-run.js'
import { runProcedure } from '../run/run-procedure.js'
import { Conversations } from '../sessions/conversations.js'
import { refuseKnownOfficer } from '../sessions/officer.js'
import { OfficerLogins } from '../sessions/officer-logins.js'
import { provenConsole } from '../sessions/proven-console.js'
import { type AskedCredentials, firstLogins } from '../survey/first-logins.js'
import { willLetOfficersIn } from '../survey/first-officers.js'
import { observed } from '../survey/observe-listing.js'
import { refuseQuorum } from '../survey/quorum.js'
import { describedBy } from './described-by.js'
import { indebted, refuseOpenRotation, settleEarlierDebts } from './earlier-rotations.js'
import { type ChosenForRotation, type PlannedRotation, planRotation } from './plan.js'
import { byPlannedKey, refuseEqual } from './planned-passwords.js'
import { currentIn, currentTyped, givenBy, namesOf, whyNotForAll } from './stored-credentials.js'

/** What the operator asked for. */
export interface StartRequest {
  readonly chosen: ChosenForRotation
  readonly users: readonly HsmUserRef[]
  readonly rules: EligibilityRules
  readonly spread: Spread
  readonly options: RunOptions
  /** New passwords by user, keyed as the operator wrote them. */
  readonly newPasswords: ReadonlyMap<UserKey, Secret>
  readonly newCredential: 'generated' | 'given'
  /** Whether some of them were made here. */
  readonly isGenerated?: boolean
  /** Current passwords; empty where they are not known. */
  readonly currentPasswords: ReadonlyMap<UserKey, Secret>
  /** An earlier plan that the facts must still match. */
  readonly expected: RotationPlan | null
  /** The file that it stands in. */
  readonly planFile?: Pick<ReadPlan, 'bytes' | 'sha256'> | undefined
  readonly retryOfficer: boolean
  readonly config: RotationFacts['config']
}

/**
 * A rotation from preflight to its end or a pause. Until the question is answered nothing has changed anywhere.
 * @throws {OperatorError} for everything that is refused before that
 */
export const startRotation = async (request: StartRequest, ports: StartPorts): Promise<Rotation> => {
  const { chosen, options } = request
  const clusterIds = [chosen.source, ...chosen.destinations].map((cluster) => cluster.clusterId)
  const lock = await ports.locks.acquire(clusterIds)
  const preflight = new Preflight({ ...ports, lock })
  try {
    ports.progress({ kind: 'stage-started', stage: 'preflight', steps: 0 })
    const {
      facts: checked,
      current,
      matrix,
    } = await check(request, ports, preflight).catch((error) => {
      // What else went wrong may have cost a login.
      if (error instanceof OperatorError && error.code === 'INTERRUPTED') refuseInterrupted(ports)
      throw error
    })
    ports.progress({ kind: 'stage-completed', stage: 'preflight' })
    const byCurrent = current.size > 0
    const behind = checked.debts.map(({ hsmId }) => hsmId)
    const signatures = expectedSignatures(checked.plan, preflight.work.ceremonies.known, matrix)
    await ports.showPlan(checked.plan, byCurrent, behind, signatures)
    const acceptedNoWayBack = await confirm(checked, byCurrent, options, { ...ports, operator: preflight.operator })
    const facts = { ...checked, acceptedNoWayBack }
    const credentials = { new: byPlannedKey(facts.plan, request.newPasswords), current }
    return await preflight.carryOut(facts, options, credentials, request.planFile?.bytes)
  } finally {
    await preflight.work.console.end()
    await lock.release()
  }
}

/** What is done on HSMs before there is a journal, and what was seen and signed meanwhile. */
export class Preflight implements PacketRecord {
  readonly work: HsmWork
  /** Who is asked before anything is written: no conversation is left open meanwhile. */
  readonly operator: Operator
  readonly serials: SerialObservation[] = []
  readonly #ports: Pick<HsmWork, 'lock'> & StartPorts
  readonly #packets: PacketEvent[] = []
  readonly #officers: OfficerSeen[] = []
  #rotationId: RotationId | null = null
  readonly count = 0
  planSha256: Sha256 | null = null

  constructor(ports: Pick<HsmWork, 'lock'> & StartPorts) {
    this.#ports = ports
    const console = provenConsole(ports.console, {
      known: () => this.serials,
      learn: async (seen) => {
        this.serials.push(seen)
      },
    })
    const budget = new LoginBudget(ports.lockoutLimit, ports.refusedLogins)
    const conversations = new Conversations(console, ports.concurrency)
    const beforeWaiting = () => conversations.rest()
    this.operator = { confirm: (question, about) => ports.operator.confirm(question, { ...about, beforeWaiting }) }
    const noteOfficer = (login: OfficerSeen) => {
      this.#officers.push({ ...login, at: this.at() })
      // Where it is refused there will be no journal that tells of it.
      ports.progress({ kind: 'officer-login', login })
    }
    const work = { ...ports, console: conversations, budget, officerLogins: new OfficerLogins(), noteOfficer }
    this.work = { ...work, ceremonies: new Ceremonies(work, this) }
  }

  /** The ID that the rotation is going to have. */
  get rotationId(): RotationId {
    this.#rotationId ??= this.#ports.newRotationId()
    return this.#rotationId
  }

  /** The time, as what is seen before there is a journal needs it. */
  readonly at = (): string => this.#ports.clock.now().toISOString()

  readonly write: PacketRecord['write'] = async (event) => {
    this.#packets.push(event)
  }

  /** What was seen of the users, as the journal begins with it. */
  observations({ plan, matrix }: PlannedRotation): RotationFacts['observed'] {
    const hsms = [...matrix].map(([hsmId, listed]) => observed(plan.users, hsmId, listed, this.#ports.lockoutLimit))
    return [
      { type: 'listed', hsms },
      ...this.serials.map((seen) => ({ type: 'serials', seen }) as const),
      ...this.#packets,
      ...this.#officers,
    ]
  }

  /** Begins the journal, and does what it is begun for. */
  async carryOut(
    facts: RotationFacts,
    options: RunOptions,
    credentials: Credentials,
    planFile?: Uint8Array,
  ): Promise<Rotation> {
    const { lock, shelf, progress } = this.#ports
    await lock.name(facts.rotationId)
    const { journal, first } = await shelf.create(facts, planFile)
    try {
      const { budget, officerLogins, ceremonies, console } = this.work
      const ledger = new RotationLedger(first)
      progress({ kind: 'recorded', entry: first, ledger })
      const parts = { ...this.#ports, budget, officerLogins, ceremonies, options, journal, ledger, credentials }
      const run = new RotationRun(parts, console)
      const rotation = await runProcedure(run)
      await settleEarlierDebts(rotation, shelf, progress)
      return rotation
    } finally {
      await journal.close()
    }
  }
}

const WITHOUT_COPIES = '--current-password: no copy is made then'

const check = async (
  request: StartRequest,
  ports: StartPorts,
  preflight: Preflight,
): Promise<{
  readonly facts: RotationFacts
  readonly current: ReadonlyMap<UserKey, Secret>
  readonly matrix: UserMatrix
}> => {
  const { chosen, users, rules, options } = request
  const clusterIds = [chosen.source, ...chosen.destinations].map((cluster) => cluster.clusterId)
  await refuseOpenRotation(ports.shelf, clusterIds)
  await refusePending(ports, [chosen.source, ...chosen.destinations, ...chosen.leftOut])
  await refuseKnownOfficer(ports, clusterIds, request.retryOfficer)
  const { work } = preflight
  const mayStay = options.mayStayBehind.hsmIds
  willLetOfficersIn(work, chosen.roster)
  const planned = await planRotation(chosen, users, work.console, { ...rules, signsFor: signsFor(ports) }, mayStay)
  const { absent, matrix, behind } = planned
  const plan = spreadBy(planned.plan, request.spread)
  preflight.planSha256 = request.planFile?.sha256 ?? hashOf(plan)
  if (request.expected !== null) refuseOtherPlan(request.expected, plan)
  const copies = copiesImpossible(plan) === null
  if (absent.length > 0 || copies) await ports.console.checkCopying()
  const officers = (clusterId: ClusterId) => ports.officerOf(clusterId).user
  const signsOn = (clusterId: ClusterId) => work.ceremonies.signsLogins([{ clusterId }])
  checkOfficers(officers, plan.users, matrix, rules.lockoutLimit, plan.roster, signsOn)
  const reachable = plan.roster.filter(({ hsmId }) => !behind.includes(hsmId))
  const missing = new Set(absent.map((cell) => `${cell.hsmId} ${cell.user}`))
  const isAbsent = (user: UserKey, hsmId: HsmId) => missing.has(`${hsmId} ${user}`)
  const asked = await currentToAsk(request, ports, plan, clusterIds)
  // Copies that officers would have to approve are left out if the current credential is known.
  const makesCopies = absent.length > 0 || (copies && asked === null)
  const rehearsed = rehearsalWrites(plan, behind)
  if (rehearsed !== null) {
    work.console.willUse([rehearsed.from, rehearsed.to].flatMap((unitId) => serversOf(reachable, unitId)))
  }
  const { seen, refused } = await firstLogins(work, reachable, plan.users, asked, {
    isAbsent,
    at: preflight.at,
    onQuorum: (server, approvals) =>
      refuseQuorum(work, server, approvals, { ...ports, matrix, withoutCopies: makesCopies ? WITHOUT_COPIES : null }),
  })
  if (refused) {
    const text = `${ports.store.description} keeps a current credential that no login showed to be in force, and that is not used`
    ports.progress({ kind: 'notice', text })
  }
  const current = asked === null || refused ? new Map<UserKey, Secret>() : asked.passwords
  if (current.size === 0) noticeUnprovedFactors(plan, ports)
  refuseInterrupted(ports)
  const facts: RotationFacts = {
    rotationId: preflight.rotationId,
    procedure: 'rotate',
    plan,
    ...(request.planFile === undefined ? {} : { planSha256: request.planFile.sha256 }),
    observed: [
      ...preflight.observations(planned),
      ...(refused ? seen.filter(({ answer }) => answer.kind !== 'done') : seen),
    ],
    debts: behind.map((hsmId) => ({ hsmId, reason: options.mayStayBehind.reason })),
    lostClusters: chosen.lost ?? [],
    acceptedNoWayBack: false,
    createMissing: rules.createMissing,
    recovered: false,
    store: ports.store.description,
    newCredential: request.newCredential,
    from: null,
    config: request.config,
    ...(request.isGenerated === true ? { passwordPolicy: GENERATED } : {}),
    ...(chosen.lineage === undefined ? {} : { lineage: chosen.lineage }),
    ...(await describedBy(ports)),
  }
  return { facts, current, matrix }
}

/**
 * An HSM does not say which public key a second factor has, and a change registers the one that is given: where nobody logged
 * in with it, it may be another one than before.
 */
export const noticeUnprovedFactors = (
  { users }: Pick<RotationPlan, 'users'>,
  { progress }: Pick<StartPorts, 'progress'>,
): void => {
  for (const { key, name, twoFactor } of users) {
    if (twoFactor !== true) continue
    const text = `${key} gets the second factor of --approver-key ${name}=FILE: without its current password nobody can show that it has the same one now`
    progress({ kind: 'notice', text })
  }
}

/** Whether somebody is named who signs the second factor of a user. */
export const signsFor =
  ({ signing }: Pick<HsmWork, 'signing'>) =>
  (user: HsmUserRef): boolean =>
    signing !== undefined && signing.userFactor(userKey(user)) !== null

/** @throws {OperatorError} `INTERRUPTED` (exit 130) */
export const refuseInterrupted = ({ stop }: StartPorts): void => {
  if (!stop.requested) return
  throw new OperatorError('INTERRUPTED', NOTHING_CHANGED, { exitCode: EXIT.interrupted })
}

/**
 * The current credential that is proved: the one given, else CURRENT of the store. One that the store kept and that is
 * refused by the first HSM and by another cluster is left alone: nobody said that it is in force.
 * @throws {OperatorError} `CURRENT_INCOMPLETE`
 */
const currentToAsk = async (
  request: StartRequest,
  { store, shelf, progress }: StartPorts,
  plan: RotationPlan,
  clusterIds: readonly ClusterId[],
): Promise<AskedCredentials | null> => {
  const given = await currentTyped(store, plan, request.currentPasswords)
  if (given.size > 0 && given.size < plan.users.length) {
    const without = plan.users.filter((user) => !given.has(user.key)).map((user) => user.key)
    throw refusal('CURRENT_INCOMPLETE', `the current credential of ${without.join(', ')} is missing`, [
      `${store.description} does not keep it either: give --current-password for every user or for none`,
    ])
  }
  const inStore = keptIn(await store.read('current'))
  const kept = currentIn(inStore, plan)
  // The same password is the same credential, however it came here.
  const isKept =
    kept !== null && [...kept.passwords].every(([user, secret]) => given.get(user)?.equals(secret) === true)
  const remembered = kept !== null && (given.size === 0 || isKept) ? namesOf(kept) : null
  const debts = await indebted(shelf, clusterIds)
  const repair = `lockstep users repair --to-current --store ${store.description} ${describePlaces(plan)}   gives CURRENT of the store to the HSMs that do not hold it`
  if (given.size > 0) {
    refuseEqual(byPlannedKey(plan, request.newPasswords), given)
    const advice = [
      `it may hold another password: lockstep users prove ${describePlaces({ ...plan, users: plan.users.slice(0, 1) })} --password prompt   compares`,
      ...(isKept ? [...debts, repair] : ['or leave --current-password out']),
    ]
    return {
      passwords: given,
      credential: 'current',
      source:
        given.size > request.currentPasswords.size
          ? `--current-password or ${store.description} gives`
          : '--current-password gives',
      remembered,
      refusals: 'stop',
      advice,
    }
  }
  const trouble = whyNotForAll(inStore, plan)
  if (trouble !== null) progress({ kind: 'notice', text: notForAll(trouble, store, plan) })
  if (kept === null || trouble !== null) return null
  refuseEqual(byPlannedKey(plan, request.newPasswords), kept.passwords)
  return {
    passwords: kept.passwords,
    credential: 'current',
    source: `${store.description} keeps as CURRENT${givenBy(kept.sources)}`,
    remembered,
    refusals: 'stop-where-in-force',
    advice: [...debts, repair],
  }
}

const notForAll = (trouble: 'different' | 'some', { description }: CredentialStore, plan: RotationPlan): string =>
  trouble === 'different'
    ? `${description} keeps different current credentials for these clusters, so that none is a way back for all of them: lockstep users repair --from CLUSTER --password SECRET ${describePlaces(plan)}   makes them one, which --current-password then gives`
    : `${description} keeps the current credential of some of these clusters alone, and it is asked for on none: --current-password gives one that all hold; lockstep users repair --to-current --store ${description} ${describePlaces(plan)}   gives it to the others first`

/**
 * Says what cannot be taken back, and asks.
 * @param byCurrent the current credential is proved, which is a way back by itself
 * @returns whether the operator goes on although nothing could give the old password back
 * @throws {OperatorError} `DECLINED`, `NO_WAY_BACK`
 */
const confirm = async (
  { plan, debts }: Pick<RotationFacts, 'plan' | 'debts'>,
  byCurrent: boolean,
  { acceptNoWayBack }: RunOptions,
  { operator, progress, clock }: StartPorts,
): Promise<boolean> => {
  const noReturn = pointOfNoReturn(plan, byCurrent)
  if (noReturn !== null) {
    progress({ kind: 'notice', text: `point of no return: ${noReturn}` })
    const question = 'Go on although nothing could give the old password back?'
    if (!acceptNoWayBack && !(await operator.confirm(question, { noWayBack: true }))) {
      throw refusal('NO_WAY_BACK', `${noReturn}; nothing has changed`, [
        '--current-password SECRET keeps a way back: it is proved on every HSM first',
        '--accept-no-way-back goes on without; --yes does not answer this question',
      ])
    }
  }
  const doubt = noReturn === null ? wayBackInDoubt(plan, byCurrent) : null
  if (doubt !== null) progress({ kind: 'notice', text: `way back: ${doubt}` })
  const names = cutShort(plan.users.map((user) => user.key))
  const rehearsed = rehearsalWrites(plan)
  const first = rehearsed === null ? '' : ` The first write is the rehearsal on ${rehearsed.to}.`
  const behind = debts.map(({ hsmId }) => hsmId)
  const refusals = expectedRefusals(plan, byCurrent, behind)
  // Somebody may be woken by them.
  const alarms = refusals.length === 0 ? '' : ` Refused logins: ${refusalsInWords(refusals, true)}.`
  const revivals = revivalsInWords(plan.migrations ?? [], clock.now()).map((sentence) => ` ${sentence}.`)
  const what = `Rotate ${names} on ${describeExtent(plan, behind)}${doubt === null ? '' : ', perhaps with no way back'}?`
  const question = [what, first, alarms, ...revivals].join('')
  if (await operator.confirm(question)) return noReturn !== null
  throw refusal('DECLINED', 'declined; nothing has changed', ['add --yes to answer the question beforehand'])
}

/** `12 HSMs of 3 clusters`. @param behind HSMs that stay behind */
export const describeExtent = ({ roster: all }: RotationPlan, behind: readonly HsmId[] = []): string => {
  const roster = all.filter(({ hsmId }) => !behind.includes(hsmId))
  const clusters = new Set(roster.map(({ clusterId }) => clusterId)).size
  return `${counted(roster.length, 'HSM')} of ${counted(clusters, 'cluster')}`
}

/** What another rotation has not finished with is not overwritten; told before the question, not after it. */
const refusePending = async ({ store, shelf }: StartPorts, family: readonly Cluster[]): Promise<void> => {
  const pending = await store.read('pending')
  if (pending === null) return
  const known = pending.rotationId === null ? null : (await followReadable(shelf, pending.rotationId)).ledger
  if (known !== null && rotationOf(known).closed) {
    const { rotationId } = known.facts
    throw refusal(
      'FOREIGN_PENDING',
      `${store.description} keeps the new credentials of ${rotationId} as PENDING, which is over: it was brought back from an older copy`,
      [`lockstep rotate resume --rotation ${rotationId} --store ${store.description}   tells it so`],
    )
  }
  const users = [...pending.users.keys()].map((user) => `--user ${user}`).join(' ')
  // The store knows their IDs alone.
  const where = pending.clusters.map(
    (clusterId) => family.find((one) => one.clusterId === clusterId) ?? { clusterId, region: null, profile: null },
  )
  const isSameFamily = family.some(({ clusterId }) => pending.clusters.includes(clusterId))
  const others = isSameFamily ? family.filter(({ clusterId }) => !pending.clusters.includes(clusterId)) : []
  const places = [clusterFlags(where), ...(others.length === 0 ? [] : [leaveOutFlags(others)])].join(' ')
  throw refusal(
    'FOREIGN_PENDING',
    `${store.description} keeps the new credentials of ${pending.rotationId}, started ${pending.startedAt}, which is not finished`,
    known !== null
      ? [
          `lockstep rotate status --rotation ${pending.rotationId}`,
          `finish it: lockstep rotate resume --rotation ${pending.rotationId}   or rollback`,
          'or give another --store',
        ]
      : [
          'its journal is not on this machine: go on where it is, or, where it is lost:',
          `lockstep rotate recover ${places} ${users} --store ${store.description}`,
          'or give another --store',
        ],
  )
}

const refuseOtherPlan = (expected: RotationPlan, now: RotationPlan): void => {
  const hsms = (plan: RotationPlan) =>
    plan.roster.map((entry) => `${entry.hsmId} ${entry.eniIp} ${entry.role}`).join('\n')
  const users = (plan: RotationPlan) => plan.users.map((user) => `${user.key} ${user.userId}`).join('\n')
  const differs = hsms(expected) !== hsms(now) ? 'the HSMs' : users(expected) !== users(now) ? 'the users' : null
  if (differs === null) return
  const { leftOut } = expected
  const places = [
    describePlaces(expected),
    ...(leftOut.length === 0 ? [] : [leaveOutFlags(leftOut)]),
    `--spread ${spreadOf(expected)}`,
  ].join(' ')
  throw refusal('PLAN_OUTDATED', `${differs} are not the ones the plan was made for`, [
    `make a new plan: lockstep rotate plan ${places} --out FILE`,
  ])
}

// What a kind of change, such as a rotation or a failover, has to decide. Each kind is one file in
// kinds/ or dr/. The plan and `converge` ask the kind and its rules, instead of comparing its name.

import type { LockstepError } from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import type { Credential } from '../../core/model/password.js'
import type { Step } from '../../core/steps/step.js'
import type { Finding } from '../../family/results/findings.js'
import type { Advice } from '../../next-step/advice.js'
import type { AdviceInputs, RepeatedChange } from '../../next-step/facts.js'
import type { ChangeKindName, ChangeResult } from './change.js'
import type {
  ChangeContext,
  ConfirmedCredential,
  DesiredPasswords,
  GivenPasswords,
  LeasedContext,
  PasswordSources,
  RegionWithUsers,
} from './change-context.js'
import type { PlanNote } from './plan-note.js'
import type { UnusableRegion } from './remedies.js'

/**
 * The behavior of a kind of change. `BASE_KIND` has the defaults, and `rulesOf` returns the fixed
 * rules that go with its name.
 */
export interface ChangeKind {
  readonly name: ChangeKindName
  /** Whether the hooks run in every Region, even where the password works: `repair --restart`. */
  readonly restartsAll: boolean
  /** Whether it's a repair that was asked for as a resume. That changes only what screens call it. */
  readonly isResume: boolean

  /**
   * Returns where to read the passwords that a person gives. They're read once the plan is
   * confirmed.
   * @throws {LockstepError} `USAGE`
   */
  passwordSources(context: ChangeContext): PasswordSources

  /**
   * Throws if the change must not be made. The plan calls it, and the run calls it again once it
   * has the leases.
   */
  requireReady(context: ChangeContext, givenPasswords: GivenPasswords): void

  /**
   * Tries current passwords that the state lacks, and returns those that may be stored.
   * @throws {LockstepError} if the change can't be made without one that was refused
   */
  verifyCurrentPasswords(
    context: LeasedContext,
    givenPasswords: GivenPasswords,
  ): Promise<ConfirmedCredential[]>

  /**
   * Chooses the passwords to set, without any I/O. The plan calls it with placeholders and nothing
   * `confirmed`, and the run with the real passwords. It must not throw: that is for
   * `requireReady`.
   */
  choosePasswords(
    context: ChangeContext,
    givenPasswords: GivenPasswords,
    confirmed: readonly ConfirmedCredential[],
  ): DesiredPasswords

  /**
   * Tells whether a Region gets no write and no hook, although `choosePasswords` has a generation for it.
   * The plan asks, and the run asks again once it has tried the applications' passwords.
   */
  needsNoChange(
    context: ChangeContext,
    listedRegion: RegionWithUsers,
    desiredPasswords: DesiredPasswords,
  ): boolean

  /**
   * Tells whether a Region needs nothing but the `after-change` that it owes. Logins then take the
   * place of the writes, so that neither an admin nor a signature is needed.
   * @param credentials the passwords that were chosen for the Region
   */
  needsOnlyRestart(
    context: ChangeContext,
    listedRegion: RegionWithUsers,
    credentials: readonly Credential[],
  ): boolean

  /** Returns this kind's notes for the plan, about what a person might not expect. */
  notes(context: ChangeContext, placeholders: GivenPasswords, sources: PasswordSources): PlanNote[]

  /** Returns the remedy for a Region that doesn't answer, or whose cluster can't be changed. */
  remedyForUnusableRegion(context: ChangeContext, unusable: UnusableRegion): Step | null

  /**
   * Returns how to go on if this host has no route to a Region's HSMs, or null if the change needs
   * that route.
   * @param ifDown the remedy for HSMs that are really down, which the result must cover too
   */
  remedyForMissingRoute(
    context: ChangeContext,
    listedRegion: RegionWithUsers,
    desiredPasswords: DesiredPasswords,
    ifDown: Step | null,
  ): Step | null

  /** Chooses what a person should do after the change has run, to its end or to a pause. */
  chooseAdvice(
    inputs: AdviceInputs,
    result: Pick<ChangeResult, 'outcome' | 'error' | 'findings'>,
  ): Advice | null

  /** The change to run again after a pause, or null if `rotate resume` can finish it. */
  readonly rerunAfterPause: RepeatedChange | null

  /** The handler that brings lost Regions back. Null except in a failback. */
  readonly rejoin: RejoinHandler | null
}

/**
 * Gives Regions that return from an outage what they need besides their passwords, such as keys. If
 * a method throws, the run pauses.
 */
export interface RejoinHandler {
  /** The lost Regions that this change brings back. */
  readonly returning: readonly RegionName[]
  /** The lost Regions that it gives up, because lockstep.yaml no longer names them. */
  readonly givenUp: readonly RegionName[]
  /** Whether it copies missing keys, if the utility can. */
  readonly copiesKeys: boolean
  /**
   * Prepares a returning Region just before `after-change` starts its applications, also in an
   * undo.
   * @returns an error that doesn't keep this Region from starting, or null
   */
  beforeStart(run: RejoinContext, region: RegionName): Promise<LockstepError | null>
  /**
   * Completes the Regions' return, and returns what is still wrong. It's called after the last
   * stage, while the run still has its leases.
   */
  finish(run: RejoinContext): Promise<Finding[]>
}

/** The parts of a run that its `RejoinHandler` may use. */
export interface RejoinContext extends Omit<LeasedContext, 'regions' | 'inFlight'> {
  readonly regions: readonly RegionSnapshot[]
  /**
   * Confirms that the run still has all its leases.
   * @throws {LockstepError} if it has lost one, or can't confirm it
   */
  confirmLeases(): Promise<void>
  /**
   * Waits until no other family is at work on the clusters.
   * @returns the run as it is after that wait, or null if it didn't have to wait
   */
  takeTurn(): Promise<RejoinContext | null>
}

/** A Region as a run knows it just now. */
export interface RegionSnapshot extends Pick<RegionWithUsers, 'region' | 'clusters'> {
  /**
   * The applications' passwords. Empty if an unfinished change makes it unknown which passwords the
   * HSMs have.
   */
  readonly credentials: readonly Credential[]
  /** Whether every HSM accepted them when the run last tried. */
  readonly isAccepted: boolean
}

import type { Model } from './checks.js'
import { deliverRequest, giveUpRequest, mayRemoveRecord, passTime, removeRecord } from './late.js'
import {
  at,
  type Command,
  clone,
  isPromoted,
  newProcess,
  type Request,
  type State,
  save,
  stop,
  switches,
} from './state.js'
import { type Arrival, deliverWrite, giveUp, nextRequest, nextStep, step } from './steps.js'

/**
 * An event. It changes a copy of the state, and returns the line for a trace unless it has a label.
 */
export interface ModelEvent {
  readonly label?: string
  readonly cost?: 'faults' | 'commands'
  readonly change: (state: State) => unknown
}

/** Everything that can happen next. */
export const nextEvents = (model: Model, state: State): readonly ModelEvent[] =>
  [
    ...[0, 1].flatMap((machine) => onMachine(model, state, machine)),
    ...arrivals(model, state),
    ...lateRequests(model, state),
    ...removal(model, state),
    ...onHsms(model, state),
    ...inTheStore(model, state),
  ].filter(({ cost }) => cost === undefined || state[cost] > 0)

const onMachine = (model: Model, state: State, machine: number): ModelEvent[] =>
  state.processes[machine] ? ofProcess(model, state, machine) : ofOperator(model, state, machine)

const ofProcess = (model: Model, state: State, machine: number): ModelEvent[] => {
  const process = at(state.processes, machine)
  const name = `M${machine + 1}`
  const kill = (next: State) => {
    stop(next, machine)
    for (const command of next.sent) if (command.machine === machine) command.machine = null
  }
  const found: ModelEvent[] = [{ label: `${name} is killed`, cost: 'faults', change: kill }]
  if (process.busy) return found
  found.unshift({ change: (next) => step(model, next, machine) })
  const isAtWork = process.phase === 'work' && state.record?.owner === machine
  if (model.scenario.pauses && isAtWork && !state.record?.ended) {
    const pause = (next: State) => {
      save(model, next, machine, true)
      stop(next, machine)
    }
    found.push({ label: `${name} pauses`, cost: 'faults', change: pause })
  }
  const request = model.scenario.lateRequests ? nextRequest(model, state, machine) : null
  const sendLate = (end: string, change: (next: State) => void): ModelEvent => ({
    label: `${name} sends "${request?.step}", ${end}`,
    cost: 'faults',
    change: (next) => {
      next.requests.push(request as Request)
      change(next)
    },
  })
  if (request !== null) found.push(sendLate('is killed', kill))
  if (request?.step === (model.scenario.alternate ? 'promote' : 'store'))
    found.push(sendLate('gets no answer', (next) => giveUpRequest(model, next, machine, request)))
  if (
    model.scenario.hookFails &&
    process.phase === 'work' &&
    nextStep(model, state, machine).step === 'runAfterHook'
  ) {
    found.push({
      label: `${name} hook fails`,
      cost: 'faults',
      change: (next) => step(model, next, machine, true),
    })
  }
  return found
}

const ofOperator = ({ scenario }: Model, state: State, machine: number): ModelEvent[] => {
  // A second process while the other machine works or sleeps counts as a fault.
  const other = state.processes[1 - machine]
  if (state.rotations === 0 || (other && state.faults === 0)) return []
  if (state.record?.ended) return []
  const commands = other || state.record ? ['resume', 'rollback'] : []
  if (scenario.alternate && commands.length === 0) commands.push('rollback')
  if (other || !state.record) commands.push('start')
  if (scenario.repair && !state.record) commands.push('repair')
  if (state.hsms.includes('silent'))
    commands.push(...commands.map((command) => `${command} --skip`))
  if (scenario.newPassword && commands.includes('resume')) commands.push('resume --new-password')
  return commands.map((command) => ({
    label: `M${machine + 1}$ ${command}`,
    cost: 'commands',
    change: (next) => {
      next.processes[machine] = newProcess(command)
      if (other) next.faults--
    },
  }))
}

const arrivals = (model: Model, state: State): ModelEvent[] =>
  state.sent.flatMap((command, index) => {
    const found: ModelEvent[] = outcomesOf(model, state, command).map((arrival) => ({
      change: (next) => deliverWrite(model, next, index, arrival),
    }))
    if (model.scenario.givesUp && command.machine !== null)
      found.push({ cost: 'faults', change: (next) => giveUp(model, next, index) })
    return found
  })

const outcomesOf = ({ scenario }: Model, state: State, { machine, hsms }: Command): Arrival[] => {
  if (machine === null) {
    return [scenario.landsOnOneHsm ? 'lands late on the last HSM' : 'lands late', 'is lost']
  }
  if (state.faults === 0) return ['works']
  const outcomes: Arrival[] = ['works', 'is lost', 'works, no answer']
  if (scenario.partial && hsms.length > 1) outcomes.push('is refused, but the first HSM takes it')
  if (scenario.returns && state.hsms.includes('silent'))
    outcomes.push('works, a silent HSM returns')
  return outcomes
}

const lateRequests = (model: Model, state: State): ModelEvent[] =>
  state.requests.flatMap(({ step }, index): ModelEvent[] => [
    { change: (next) => deliverRequest(model, next, index) },
    { label: `"${step}" is lost`, change: (next) => next.requests.splice(index, 1) },
  ])

const removal = (model: Model, state: State): ModelEvent[] =>
  mayRemoveRecord(model, state) ? [{ change: (next) => removeRecord(model, next) }] : []

/** Not while a run works or a write is on its way: no rule could make that safe. */
const inTheStore = ({ scenario }: Model, state: State): ModelEvent[] => {
  const { record, store, passwords, processes, sent } = state
  if (!scenario.promotedByHand || !record || record.back || sent.length > 0) return []
  const isSet = store.every(({ pending }, user) =>
    at(passwords, user).every((password) => password === pending?.password),
  )
  if (!isSet || processes.some((process) => process?.phase === 'work')) return []
  const change = (next: State) => {
    const first = at(next.store, 0)
    first.current = { ...(first.pending ?? first.current) }
  }
  return [{ label: 'a person makes the first password current', cost: 'faults', change }]
}

const onHsms = ({ scenario }: Model, state: State): ModelEvent[] => {
  const found: ModelEvent[] = []
  const add = (
    isPossible: boolean,
    label: string,
    change: ModelEvent['change'],
    isFault = true,
  ) => {
    if (isPossible) found.push({ label, change, ...(isFault && { cost: 'faults' }) })
  }
  const setHsm = (hsm: number, value: State['hsms'][number]) => (next: State) =>
    next.hsms.fill(value, hsm, hsm + 1)

  for (const hsm of scenario.silent ?? []) {
    add(state.hsms[hsm] === 'up', `HSM ${hsm} goes silent`, setHsm(hsm, 'silent'))
    add(state.hsms[hsm] === 'silent', `HSM ${hsm} is back`, setHsm(hsm, 'up'), false)
  }
  for (const hsm of scenario.deleted ?? [])
    add(state.hsms[hsm] !== 'absent', `HSM ${hsm} is deleted`, setHsm(hsm, 'absent'))
  for (const hsm of scenario.locked ?? []) {
    add(true, `an application locks the user on HSM ${hsm}`, (next) => {
      next.locked[hsm] = true
    })
  }
  for (const hsm of scenario.changed ?? []) {
    add(true, `HSM ${hsm} gets another password by hand`, (next) => {
      at(next.passwords, 0)[hsm] = 9
      next.excused[hsm] = true
    })
  }
  for (const hsm of scenario.added ?? []) {
    for (const backup of ['new', 'old']) {
      add(
        state.hsms[hsm] === 'absent',
        `HSM ${hsm} is added from a backup with the ${backup} password`,
        (next) => {
          next.hsms[hsm] = 'up'
          next.excused[hsm] = true
          for (const passwords of next.passwords)
            passwords[hsm] = backup === 'new' ? at(passwords, 0) : 0
        },
      )
    }
  }

  const share = (next: State) => {
    next.keysAreShared = true
  }
  add(!state.keysAreShared, 'the keys are shared', share, false)
  add(
    state.inUse.includes(true),
    'the applications are stopped',
    (next) => next.inUse.fill(false),
    false,
  )
  if (!scenario.applications || !state.record || state.processes.some(Boolean)) return found
  for (const [target, hsms] of scenario.targets.entries()) {
    const hasNew = hsms.every(
      (hsm) => at(state.passwords, 0)[hsm] === at(state.store, 0).pending?.password,
    )
    add(hasNew, `an application logs in with the new password on ${'AB'[target]}`, (next) => {
      next.inUse[target] = true
    })
  }
  return found
}

/** The same state when all faults are over and all processes are gone. It's no deep copy. */
export const withoutFaults = (state: State): State => ({
  ...state,
  faults: 0,
  commands: 0,
  keysAreShared: true,
  processes: [null, null],
  journals: [null, null],
  sent: [],
  requests: [],
  hsms: state.hsms.map((hsm) => (hsm === 'absent' ? hsm : 'up')),
})

/**
 * Checks that this command, and then `resume`, ends the rotation once all faults are over. Returns
 * the trace.
 */
export const finish = (
  model: Model,
  from: State,
  machine: number,
  command: 'resume' | 'rollback',
): string[] => {
  const state = clone(from)
  const record = state.record as NonNullable<State['record']>
  const { id, back, finishing } = record
  const { pending, current } = at(state.store, 0)
  const isInTime = switches(record) || !(finishing || isPromoted(state, id))
  const rollsBack =
    (back && !isPromoted(state, id)) || ((back || command === 'rollback') && isInTime)
  const wanted = rollsBack ? current.password : pending?.password
  // Applications keep running if nothing has to change for them.
  const isRight = (hsm: number) => at(state.passwords, 0)[hsm] === wanted
  state.inUse = state.inUse.map(
    (inUse, target) => inUse && at(model.scenario.targets, target).every(isRight),
  )

  const trace = runToEnd(model, state, machine, command)
  if (state.record) model.violations.add(`"${command}" doesn't lead to an end`)
  else if (rollsBack && current.password !== null && at(state.store, 0).current.id === id) {
    model.violations.add('"rollback" ends with the new password')
  }
  return trace
}

/** Types the command, and then `resume` whenever the process ends. It gives up after 100 events. */
const runToEnd = (model: Model, state: State, machine: number, first: string): string[] => {
  const advised = model.scenario.refuses ? 'resume --new-password' : 'resume'
  const trace = ['all faults are over']
  let command = first
  while (state.record && trace.length < 100) {
    passTime(state)
    if (state.sent.length > 0) trace.push(deliverWrite(model, state, 0, 'works'))
    else if (mayRemoveRecord(model, state)) trace.push(removeRecord(model, state))
    else if (state.processes[machine]) trace.push(step(model, state, machine))
    else {
      state.processes[machine] = newProcess(command)
      trace.push(`M${machine + 1}$ ${command}`)
      command = advised
    }
  }
  return trace
}

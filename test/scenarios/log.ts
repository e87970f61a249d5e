import type { Secret } from '../../src/core/text/secret.js'
import { type Call, JOURNAL } from '../world/calls.js'
import { ADMIN_STATE, FIRST_PASSWORD, KEY_MEMORY, STATE } from '../world/layout.js'
import { BEGINNING } from '../world/virtual-time.js'
import type { World } from '../world/world.js'

/** The readable log of a scenario. Passwords and generations appear as `p1` and `g1`. */
export class Log {
  readonly lines: string[] = []
  readonly #passwords = [FIRST_PASSWORD.reveal()]
  readonly #generations: string[] = []

  constructor(private readonly world: World) {}

  /** Adds a line with the seconds since the scenario began. */
  add(text: string): void {
    const seconds = (this.world.time.now() - BEGINNING) / 1000
    this.lines.push(`${seconds.toFixed(2).padStart(8)}  ${text}`)
  }

  /** Adds a call that has arrived, unless it only reads. */
  addCall(call: Call): void {
    if (/^(Get|Describe|list|open|quorum|ping)/.test(call.name)) return
    const { region = '', secret } = call
    const isState = !isBesideState(call) && (secret === STATE || secret === ADMIN_STATE)
    const state = isState ? ` (${this.#formatState(region, secret)})` : ''
    this.add(`    run ${call.pid}: ${this.formatCall(call)}: ${call.outcome ?? 'lost'}${state}`)
  }

  /** Formats a call, such as `login app_crypto p2 eu-west-1 hsm-bbbbbbbbbbc`. */
  formatCall({ name, user, password, key, secret, label, region, hsmIds }: Call): string {
    const stored = isBesideState({ label }) ? label : secret
    const words = [name, user, password && this.aliasOf(password), key, stored, region, hsmIds]
    return words.filter((word) => word !== undefined).join(' ')
  }

  /** Returns the alias under which a password appears in the log, such as `p2`. */
  aliasOf(password: Secret): string {
    return `p${numberIn(this.#passwords, password.reveal())}`
  }

  #formatState(region: string, name: string): string {
    const state = this.world.state(region, name)
    if (state === null) return 'empty'
    const { decisions, lastPublished, changing, lease, inFlight, outages } = state
    const generations = {
      wants: decisions.at(-1)?.generation,
      published: lastPublished,
      'changing to': changing?.generation,
    }
    const facts = Object.entries(generations).map(
      ([label, id]) => id && `${label} g${numberIn(this.#generations, id)}`,
    )
    const marks = [
      changing?.stopped ? 'stopped' : changing?.owesAfterChange && 'owes after-change',
      lease && 'leased',
      inFlight && 'in flight',
    ]
    const outage = outages.at(-1)?.ended === null && `lost ${outages.at(-1)?.lost}`
    return [...facts, ...marks, outage].filter(Boolean).join(', ')
  }
}

function isBesideState({ label }: Pick<Call, 'label'>): boolean {
  return label === KEY_MEMORY || label === JOURNAL
}

/** Returns a value's position in a list, counted from 1. A new value is appended first. */
function numberIn(values: string[], value: string): number {
  if (!values.includes(value)) values.push(value)
  return values.indexOf(value) + 1
}

import type { Secret } from '../../src/core/text/secret.js'
import type { Call } from '../world/calls.js'
import { ADMIN_STATE, FIRST_PASSWORD, STATE } from '../world/layout.js'
import { BEGINNING } from '../world/virtual-time.js'
import type { World } from '../world/world.js'

/** A scenario as a person reads it. Passwords and generations appear as `p1` and `g1`. */
export class Log {
  readonly lines: string[] = []
  readonly #passwords = [FIRST_PASSWORD.reveal()]
  readonly #generations: string[] = []

  constructor(private readonly world: World) {}

  /** Adds a line with the seconds since the scenario began. */
  say(text: string): void {
    const seconds = (this.world.time.now() - BEGINNING) / 1000
    this.lines.push(`${seconds.toFixed(2).padStart(8)}  ${text}`)
  }

  /** Adds a call that has arrived, unless it only reads. */
  arrived(call: Call): void {
    if (/^(Get|Describe|list|open|quorum|ping)/.test(call.name)) return
    const { region = '', secret } = call
    const isState = secret === STATE || secret === ADMIN_STATE
    const state = isState ? ` (${this.#formatState(region, secret)})` : ''
    this.say(`    run ${call.pid}: ${this.formatCall(call)}: ${call.outcome ?? 'lost'}${state}`)
  }

  /** For example `login app_crypto p2 eu-west-1 hsm-bbbbbbbbbbc`. */
  formatCall({ name, user, password, key, secret, region, hsmIds }: Call): string {
    const words = [name, user, password && this.nameOf(password), key, secret, region, hsmIds]
    return words.filter((word) => word !== undefined).join(' ')
  }

  /** Returns what stands for a password. */
  nameOf(password: Secret): string {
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
    const marks = [changing?.stopped && 'stopped', lease && 'leased', inFlight && 'in flight']
    const outage = outages.at(-1)?.ended === null && `lost ${outages.at(-1)?.lost}`
    return [...facts, ...marks, outage].filter(Boolean).join(', ')
  }
}

function numberIn(seen: string[], value: string): number {
  if (!seen.includes(value)) seen.push(value)
  return seen.indexOf(value) + 1
}

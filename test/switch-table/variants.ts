import * as z from 'zod'
import type { UtilityName } from '../../src/clusters/choose-utility.js'
import {
  CLI_SWITCHES,
  CMU_SWITCHES,
  HSM_SWITCHES,
  SWITCHES,
  type Switches,
  UTILITY_SWITCHES,
} from '../../src/simulator/switches.js'
import { Random } from '../property/story.js'

/** A variant is one way in which a real utility and its HSMs may behave. */
export interface Variant {
  readonly name: string
  readonly utility: UtilityName
  readonly switches: Partial<Switches>
}

type SwitchName = keyof Switches

/** These switches take any number or text, so their schemas can't list what to try. */
const SAMPLES: { [Name in SwitchName]?: readonly Switches[Name][] } = {
  tokenSeconds: [120],
  cliVersion: ['5.12.0', '5.18.1'],
  cliLogNoise: [2],
  cliTimeoutMs: [30_000],
  connectTimeoutMs: [30_000],
}

const switchesOf = (utility: UtilityName): SwitchName[] => {
  const own = utility === 'cmu' ? CMU_SWITCHES : CLI_SWITCHES
  return Object.keys({ ...HSM_SWITCHES, ...UTILITY_SWITCHES, ...own }) as SwitchName[]
}

const otherValuesOf = (name: SwitchName): readonly unknown[] => {
  const usual = SWITCHES[name].parse(undefined)
  const schema = SWITCHES[name].unwrap()
  if (schema instanceof z.ZodBoolean) return [!usual]
  if (schema instanceof z.ZodEnum) return schema.options.filter((value) => value !== usual)
  const samples = SAMPLES[name]
  if (samples === undefined) throw new Error(`add values of ${name} to SAMPLES`)
  return samples
}

/** Returns the defaults, and each other value of each switch by itself. */
export const singleVariants = (utility: UtilityName): Variant[] => [
  { name: `${utility} defaults`, utility, switches: {} },
  ...switchesOf(utility).flatMap((name) =>
    otherValuesOf(name).map((value) => ({
      name: `${utility} ${name}=${value}`,
      utility,
      switches: { [name]: value },
    })),
  ),
]

/** Flips about half of the switches. */
export const randomVariant = (utility: UtilityName, seed: number): Variant => {
  const random = new Random(seed)
  const flipped = switchesOf(utility).filter(() => random.oneIn(2))
  const values = flipped.map((name) => [name, random.pick(otherValuesOf(name))])
  return { name: `${utility} seed ${seed}`, utility, switches: Object.fromEntries(values) }
}

import { FAULTS, type FaultKind, type FaultOption } from '../faults/catalogue.js'
import { OPERATIONS } from '../hsm/requests.js'

const VALUES: Partial<Record<FaultOption, string>> = {
  user: 'CU:NAME',
  operation: 'OP',
  nth: 'N',
  ms: 'MS',
  count: 'N',
  times: 'N',
  'copy-to': 'REGION',
  state: 'STATE',
  users: 'sibling|original',
  password: 'SECRET',
}
const shown = (option: FaultOption): string => `--${option}${VALUES[option] ? ` ${VALUES[option]}` : ''}`

/** Where it has to be said; HSMs can always be chosen. */
const placeOf = ({ place, target }: FaultKind): readonly string[] => {
  if (target === 'hsm' || place === 'none') return []
  const where = target === 'cluster' ? '--cluster ID' : '--region REGION'
  return [place === 'needed' ? where : `[${where}]`]
}

const kinds = (Object.entries(FAULTS) as [string, FaultKind][])
  .map(([name, kind]) => {
    const { does, needs = [], takes } = kind
    const options = takes.map((option) => (needs.includes(option) ? shown(option) : `[${shown(option)}]`))
    return `  ${[name, ...placeOf(kind), ...options].join(' ')}\n      ${does}`
  })
  .join('\n')

export const HELP = `Simulates AWS and the HSMs of CloudHSM clusters: for tests and for game days.

  lockstep-sim start [--fleet FILE] --dir DIR [--ends-with-stdin]
      runs in the foreground; prints one line of JSON when ready. Without FILE it has two clones of hsm2m.medium
  lockstep-sim env --dir DIR [--wait] [--shell sh|bash|zsh|fish] [--json]
      what a shell has to run to work with it: eval "$(lockstep-sim env --dir DIR)"; in fish: … --shell fish | source
      --wait is for one that was started in the line before
  lockstep-sim state --dir DIR [--json] [--counters]
      what the HSMs really hold
  lockstep-sim check --dir DIR --user CU:NAME --password SECRET [--json]
      which HSMs hold a password; no login is counted
  lockstep-sim fault --dir DIR KIND [--hsm ID]... [--cluster ID]... [--region REGION]... [--off] [options] [--json]
      switches a fault on or off, at all that is named; where nothing has to be, everywhere

SECRET is env:NAME, file:PATH or command:CMD. OP is one of ${OPERATIONS.join(', ')}.

Exit codes: 0 done; 1 unexpected failure; 2 wrong usage or fleet file; 3 refused (nothing runs in DIR, say);
6 check: not every HSM holds the password.

Faults:
${kinds}
`

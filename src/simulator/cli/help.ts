import { FAULTS, type FaultDefinition } from '../faults/catalog.js'
import { FAULT_FLAGS, type FaultFlag } from '../faults/options.js'
import { OPERATIONS } from '../hsm/protocol.js'

/** The text of `lockstep-sim --help`. */
export const HELP = `Simulate AWS and the HSMs of CloudHSM clusters, for tests and game days.

  lockstep-sim COMMAND [FLAGS] [--dir DIR] [--json]

DIR is the simulator's folder, by default ./sim.

COMMANDS
  start                 Run a fleet and print a line of JSON when it's ready
    --fleet FILE|NAME   Or two-regions (default), cmu-two-regions, drill,
                        first-rotation, alternate, quorum
  env                   Print the variables that point a shell at the simulator
    --wait              Wait up to 30 s for the simulator to start
    --host NAME         Act as another host, for the fault region-cut-off
    --shell NAME        sh (default), bash, zsh or fish
  state                 Show the users on every HSM
    --counters          Add counts of logins and operations to the JSON
  check                 Show which HSMs have a password, without logging in
    --user CU:NAME      User to check
    --password SECRET   env:NAME, file:PATH or command:CMD
  fault NAME            Turn a fault on or off: lockstep-sim fault --help

EXAMPLE
  lockstep-sim start > sim.log &
  eval "$(lockstep-sim env --wait)"

EXIT CODES  0 done  1 unexpected error  2 invalid input  3 refused
            6 check found an HSM without the password`

/** The text of `lockstep-sim fault --help`. */
export const FAULT_HELP = `Turn a fault on, or off with --off.

  lockstep-sim fault NAME [FLAGS] [--off] [--dir DIR] [--json]

HSM FAULTS (every HSM, or choose with --hsm, --cluster, --region)
${formatFaults('hsm')}

CLUSTER FAULTS (choose with --cluster or --region)
${formatFaults('cluster')}

REGION FAULTS (choose with --region)
${formatFaults('region')}

AWS FAULTS (every Region, or choose with --region)
${formatFaults('aws')}

SECRETS MANAGER FAULTS (every Region, or choose with --region)
${formatFaults('secrets')}

FLAGS
  --hsm, --cluster, --region   Can be repeated and combined
  --nth N                      Affect only the Nth matching call to each HSM
  --from N                     Affect the Nth and all later calls
  --times N                    End the fault after N calls
  --fast                       Refuse or reset connections, so that none waits
  --host NAME                  The host of lockstep-sim env --host NAME
  --executes                   Complete the call before the connection drops
  --counted                    Count each refusal as a failed login
  --users original             Start with the users of the fleet file
  --aws-too                    Make AWS report the new HSM ID
  --password SECRET            env:NAME, file:PATH or command:CMD
  --operation OP               Default: every operation that changes users
${OPERATIONS.join(', ').replace(/(.{1,72})(?: |$)/g, '      $1\n')}
EXAMPLE
  lockstep-sim fault unreachable --region eu-west-1`

function formatFaults(target: FaultDefinition['target']): string {
  return Object.entries<FaultDefinition>(FAULTS)
    .filter(([, fault]) => fault.target === target)
    .flatMap(([name, { summary, scope, required = [], optional = [] }]) => {
      const flags = [
        ...(target === 'aws' && scope === 'required' ? ['--region REGION'] : []),
        ...required.map(formatFlag),
        ...optional.map((flag) => `[${formatFlag(flag)}]`),
      ]
      return [
        `  ${name.padEnd(20)} ${summary}`,
        ...(flags.length > 0 ? [`      ${flags.join(' ')}`] : []),
      ]
    })
    .join('\n')
}

function formatFlag(flag: FaultFlag): string {
  const definition = FAULT_FLAGS[flag]
  return 'value' in definition ? `--${flag} ${definition.value}` : `--${flag}`
}

import { nearest } from '../../../domain/nearest.js'
import type { Check } from '../check.js'
import { type Finding, failure, ok, warning } from '../finding.js'

/** Variables that this program reads. */
const READ = [
  'LOCKSTEP_CLOUDHSM_CLI',
  'LOCKSTEP_CLOUDHSM_CLI_CONFIG',
  'LOCKSTEP_CMU',
  'LOCKSTEP_CMU_CONFIG',
  'LOCKSTEP_FILE',
  'LOCKSTEP_LOCK',
  'LOCKSTEP_REGIONS',
  'LOCKSTEP_STATE_DIR',
  'LOCKSTEP_STORE_PASSPHRASE',
]

/** Variables that contradict one another or the job, or say something else than they seem to. */
export const checkEnvironment: Check = async ({ job, host, found }) => {
  const { env } = host
  const trouble: Finding[] = []
  for (const name of Object.keys(env).filter((one) => /^LOCKSTEP_(?!SIM_)/.test(one) && !READ.includes(one))) {
    const [meant] = nearest(name, READ)
    if (meant !== undefined) trouble.push(warning(name, 'is read by nobody', [`did you mean ${meant}?`]))
  }
  const state = env['LOCKSTEP_STATE_DIR']
  if (state && !state.startsWith('/')) {
    trouble.push(
      warning('LOCKSTEP_STATE_DIR', `"${state}" is another folder wherever a command is run`, [
        `export LOCKSTEP_STATE_DIR=${host.stateDirectory}`,
      ]),
    )
  }
  const lock = env['LOCKSTEP_LOCK']
  if (lock && job.lock !== null && lock !== `dynamodb:${job.lock.table}`) {
    trouble.push(
      warning(
        'LOCKSTEP_LOCK',
        `names ${lock}, and --lock another one: two runs with different locks do not see each other`,
        [`--lock ${lock}`],
      ),
    )
  }
  if (env['AWS_PROFILE'] && env['AWS_ACCESS_KEY_ID']) {
    trouble.push(
      warning('AWS_PROFILE', 'is set beside AWS_ACCESS_KEY_ID: lockstep goes by the profile, the AWS CLI by the keys', [
        'unset AWS_PROFILE',
        'or: unset AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN',
      ]),
    )
  }
  const { refs } = await found
  const missing = refs.flatMap(({ region }) =>
    region === undefined || host.regions().includes(region) ? [] : [region],
  )
  if (env['LOCKSTEP_REGIONS'] && missing.length > 0 && job.scope.regions.length === 0) {
    trouble.push(
      failure('LOCKSTEP_REGIONS', `leaves out ${missing.join(', ')}, so that clusters there are not found`, [
        `export LOCKSTEP_REGIONS=${[...host.regions(), ...missing].join(',')}`,
      ]),
    )
  }
  return trouble.length > 0 ? trouble : [ok('environment', 'no variable contradicts another one')]
}

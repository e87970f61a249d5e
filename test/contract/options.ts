import { createInterface } from 'node:readline/promises'
import { parseArgs } from 'node:util'
import { askHidden, hasTerminal } from '../../src/cli/terminal/question.js'
import { tryOrNull } from '../../src/common/errors.js'
import { Secret } from '../../src/common/secret.js'
import { isPossiblePassword } from '../../src/secrets/password.js'
import type { User } from './cli.js'

const USAGE = `Usage: npm run contract -- OPTIONS
  --cluster REGION/CLUSTER-ID  Try the beliefs about CloudHSM CLI there
  --clone REGION/CLUSTER-ID    A clone of it, with the same admin and password
  --admin NAME                 The default is admin
  --guided                     Ask you to add an HSM and firewall rules
  --secrets REGION,REGION,...  Try the beliefs about replicas there
  --only TEXT                  Only the beliefs with this switch, or this text in their name
  --confirm ID                 Each cluster's ID, or else the account's, instead of a question
See docs/test-cluster.md.`

const OPTIONS = {
  cluster: { type: 'string' },
  clone: { type: 'string' },
  admin: { type: 'string', default: 'admin' },
  guided: { type: 'boolean', default: false },
  secrets: { type: 'string' },
  only: { type: 'string', default: '' },
  confirm: { type: 'string', multiple: true },
} as const

const misused = (message: string) => new Error(`${message}\n${USAGE}`)

const parseCluster = (text: string) => {
  const [, region, clusterId] = /^([a-z\d-]+)\/(cluster-[a-z\d]+)$/.exec(text) ?? []
  if (!region || !clusterId) throw misused('--cluster and --clone take REGION/CLUSTER-ID')
  return { region, clusterId }
}

/** Reads the command line. Its error repeats no argument, since one may be a password. */
export const readOptions = () => {
  const parsed = tryOrNull(() => parseArgs({ options: OPTIONS }))
  if (parsed === null) throw misused('an argument is unknown, or lacks its value')
  const { cluster, clone, secrets, ...values } = parsed.values
  const clusters = [cluster, clone].filter((text) => text !== undefined).map(parseCluster)
  const regions = [...new Set(secrets?.split(','))]
  if (!cluster && !secrets)
    throw misused('name a test cluster, two or three Regions for secrets, or both')
  if (clone && (!cluster || cluster === clone))
    throw misused('--clone needs another cluster in --cluster')
  if (![0, 2, 3].includes(regions.length)) throw misused('--secrets takes two or three Regions')
  if (!/^\w+$/.test(values.admin)) throw misused("--admin takes a user's name")
  return { ...values, clusters, regions }
}

/** The options of `npm run contract`. */
export type Options = ReturnType<typeof readOptions>

/** Throws unless the operator gives the ID once more. */
export const requireConfirmation = async (id: string, { confirm }: Options): Promise<void> => {
  if (confirm?.includes(id)) return
  if (confirm === undefined && hasTerminal()) {
    const lines = createInterface({ input: process.stdin, output: process.stderr, terminal: false })
    const answer = await lines.question(`If ${id} is only for tests, type that ID: `)
    lines.close()
    if (answer.trim() === id) return
  }
  throw new Error(`${id} wasn't confirmed\nIf it's only for tests, add --confirm ${id}`)
}

/** Reads the admin's password from `CONTRACT_ADMIN_PASSWORD`, or asks for it. */
export const readAdmin = async ({ admin: name }: Options): Promise<User> => {
  const given = process.env['CONTRACT_ADMIN_PASSWORD']
  if (!given && !hasTerminal())
    throw new Error("set CONTRACT_ADMIN_PASSWORD to the admin's password")
  const password = new Secret(given || (await askHidden(`Password of ${name}:`)))
  if (!isPossiblePassword(password)) throw new Error('no HSM can have that password')
  return { name, role: 'admin', password }
}

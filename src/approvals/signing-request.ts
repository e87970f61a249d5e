import * as z from 'zod'
import { sameName, userName } from '../common/hsm-user.js'
import {
  clusterIdSchema,
  hsmIdSchema,
  regionSchema,
  rotationIdSchema,
  timeSchema,
  userKeySchema,
} from '../common/schemas.js'
import { sha256Of } from '../common/sha256.js'
import { counted } from '../common/text.js'

/**
 * Names and IDs only, so that no value can imitate another line of `REQUEST.txt`, or mean anything
 * to a shell.
 */
const word = z.string().regex(/^\w[\w:.-]{0,63}$/)

/** More than a cluster can have HSMs, or users. */
const MAX_ITEMS = 1_024

const digest = z.strictObject({
  hsmId: word.nullable(),
  sha256: z.string().regex(/^[0-9a-f]{64}$/),
})

/** One thing to sign, as `request.json` has it. */
export const REQUEST = z
  .strictObject({
    /** Counted from 1 in each run. */
    number: z.int().min(1),
    rotationId: rotationIdSchema.nullable(),
    kind: z.enum(['quorum', 'mfa']),
    operation: z.enum(['login', 'set-password', 'create-user', 'replicate']),
    user: userKeySchema,
    password: z.enum(['new', 'old']).nullable(),
    region: regionSchema,
    clusterId: clusterIdSchema,
    hsmIds: z.array(hsmIdSchema).min(1).max(MAX_ITEMS).readonly(),
    /** The admin who makes the change, or the user that logs in. */
    requester: word,
    /** Who may sign, and how many of them must. */
    signers: z.array(word).min(1).max(MAX_ITEMS),
    needed: z.int().min(1),
    /** One for all HSMs, or one for each. */
    digests: z.array(digest).min(1).max(MAX_ITEMS),
    expiresAt: timeSchema,
  })
  .refine(({ kind, operation }) => kind === 'mfa' || operation !== 'login')
  // A key logs in its owner, so only that user can be asked for an MFA signature.
  .refine(
    ({ kind, user, signers }) =>
      kind === 'quorum' || signers.every((name) => sameName(name, userName(user))),
  )
  .refine(({ needed, signers }) => needed <= signers.length)

export type SigningRequest = Readonly<z.infer<typeof REQUEST>>

export const digestsOf = ({ digests }: SigningRequest): readonly Buffer[] =>
  digests.map(({ sha256 }) => Buffer.from(sha256, 'hex'))

/** What is signed, in one sentence without a period. */
export const describeRequest = (request: SigningRequest): string => {
  const { kind, operation, user, password, requester, signers, needed } = request
  const where = `${request.region}/${request.clusterId} (${counted(request.hsmIds.length, 'HSM')})`
  const names =
    needed === signers.length ? signers.join(', ') : `${needed} of ${signers.join(', ')}`
  const change = {
    login: `log in as ${user}`,
    'set-password':
      password === 'old' ? `restore the old password of ${user}` : `set a new password for ${user}`,
    'create-user': `create ${user}`,
    replicate: `replicate ${user} with its password`,
  }[operation]
  const signature = kind === 'mfa' ? 'an MFA signature' : 'approval'
  return `${requester} needs ${signature} from ${names} to ${change} on ${where}`
}

const ANY_DATA = `lockstep can't verify that the token came from an HSM. It could be other data,
so use this key for nothing but HSMs.`

/**
 * What a signature is good for. An HSM knows the token, but nothing of the request that came with
 * it.
 */
export const describeEffect = ({ kind, requester }: SigningRequest): string =>
  kind === 'quorum'
    ? `The HSMs don't enforce this description. With enough signatures, they allow
any one change to users, such as creating an admin. Sign only if you trust
${requester} with that.
${ANY_DATA}`
    : `The HSMs don't enforce this description. With your signature and the password,
they allow a login as any user that has this key, on any cluster,
and all that this user can do.
If your key is also a quorum key, the signature could instead approve
any one change to users, such as creating an admin.
${ANY_DATA}`

/** The first lines of `REQUEST.txt`, and of the screen of `approve`. */
export const formatFacts = (request: SigningRequest): string => `${describeRequest(request)}.

Request  ${request.number}${request.rotationId === null ? '' : ` of rotation ${request.rotationId}`}
HSMs     ${request.hsmIds.join(', ')}
Expires  ${request.expiresAt}`

/**
 * `REQUEST.txt`. It contains the digests, so its hash covers what people read and what they sign.
 */
export const formatRequest = (request: SigningRequest): string => {
  const [name] = request.signers
  const digests = digestsOf(request).map((digest) => digest.toString('base64'))
  return `${formatFacts(request)}

${describeEffect(request)}

Sign only if you expect this request, and the operator's screen shows the code
that this command prints:

  openssl dgst -sha256 -r REQUEST.txt | cut -c 1-16

Set your name (${request.signers.join(' or ')}) and the path of your private key:

  NAME=${name} KEY=${name}.key

Then sign in this folder:

  lockstep approve . --as $NAME --key $KEY

Or, without lockstep:

  rm -f "\${NAME:?}.sig"; for d in ${digests.join(' ')}; do echo $d | openssl base64 -d | openssl pkeyutl -sign -inkey "\${KEY:?}" -pkeyopt digest:sha256 | openssl base64 -A; echo; done > "\${NAME:?}.sig"

Both write a file with your name, such as ${name}.sig. lockstep reads it from here.
`
}

/** How `REQUEST.txt` begins once the request needs no more signatures. */
export const CLOSED = 'This signing request is closed'

/** What operator and approver read to each other, such as `4f2a 91c3 07de b1c0`. */
export const requestCodeOf = (request: SigningRequest): string =>
  sha256Of(formatRequest(request))
    .slice(0, 16)
    .replace(/.{4}(?=.)/g, '$& ')

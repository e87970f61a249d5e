import { showCluster } from '../../clusters/cluster.js'
import type { ApprovalsProblem } from '../../common/problems/approvals.js'
import { shellWord } from '../../common/text.js'
import { formatCommand } from '../command-line.js'
import { EXIT } from '../exit-codes.js'
import { formatFault } from './file-faults.js'
import { type Rows, refused, usage } from './row.js'

const HOW_TO_SIGN = 'It must read 32 bytes from stdin and print their signature, without prompting.'

const LOOK_FOR_NEWER =
  'If the operator is still waiting, there is a newer request next to this one.'

const MODIFICATIONS = {
  json: "request.json isn't valid",
  text: "REQUEST.txt and request.json don't agree",
  token: "its token isn't of the kind that it names",
  digests: "its digests aren't those of its token",
}

export const APPROVALS_ROWS: Rows<ApprovalsProblem> = {
  SIGNER_FAILED: refused("A signer didn't return a valid signature", {
    ended: ({ ending }) => [`the signing command ${ending}`, HOW_TO_SIGN],
    'no-signature': () => ["the signing command didn't print a signature", HOW_TO_SIGN],
    length: ({ signatures, bytesEach, bytes }) => [
      `expected ${signatures} x ${bytesEach} bytes, raw or in base64, but got ${bytes} bytes`,
    ],
    'other-key': ({ name }) => [`signed with the key of ${name}`],
    'unknown-key': ({ name }) => [`doesn't match the --approver-key of ${name}`],
    'hashed-again': () => ['the digest was hashed again: use openssl pkeyutl, not openssl dgst'],
    'other-request': () => ['the signature is for another request'],
    misnamed: ({ name, signers }) => [`${name}.sig isn't named after one of ${signers.join(', ')}`],
  }),
  NOT_APPROVED: refused("Signatures didn't arrive in time, or the HSMs rejected them", {
    'too-few': ({ cluster, needed, named }) => [
      `${showCluster(cluster)} needs ${needed} approvers, but --approver names ${named}`,
    ],
    'approvals-late': ({ cluster, needed, waitMs }) => [
      `didn't get ${needed} approvals for ${showCluster(cluster)} ${within(waitMs)}`,
    ],
    'mfa-late': ({ cluster, name, waitMs }) => [
      `didn't get the MFA signature of ${name} for ${showCluster(cluster)} ${within(waitMs)}`,
    ],
    rejected: ({ cluster, names, detail }) => [
      `${showCluster(cluster)} rejected the signatures of ${names.join(', ')} (${detail}). ` +
        'Check that each --approver-key is the quorum key that is registered there',
    ],
    interrupted: ({ request }) => [`interrupted while ${request}`],
    'signers-failed': ({ request, rejections }) => [
      `${request}, but signing failed: ${rejections.join('; ')}`,
    ],
  }),
  REQUEST_UNREADABLE: usage(
    "The folder isn't a signing request",
    ({ folder, file, fault, inside }, { line }) => [
      folder === null
        ? "that folder doesn't exist"
        : `${folder} isn't a signing request\n${file} ${formatFault(fault)}.`,
      inside.length === 0 && 'Name the folder that contains REQUEST.txt.',
      ...inside.map((open) => ({
        text: open.request,
        command: formatCommand({ ...line, family: open.folder }, 'approve'),
      })),
    ],
  ),
  REQUEST_CLOSED: refused('The signing request needs no more signatures', () => [
    'this signing request is closed',
    LOOK_FOR_NEWER,
  ]),
  REQUEST_EXPIRED: refused('The signing request has expired', ({ expiresAt }) => [
    `this signing request expired at ${expiresAt}`,
    LOOK_FOR_NEWER,
  ]),
  REQUEST_MODIFIED: refused("The files of the signing request don't agree", ({ part }) => [
    `this signing request was modified: ${MODIFICATIONS[part]}`,
    "Don't sign it. Notify the operator, and find out who can write to its folder.",
  ]),
  REQUEST_UNWRITABLE: refused(
    "A signing request or a signature can't be written",
    {
      requests: ({ path, fault }) => [
        `can't write signing requests: ${path} ${formatFault(fault)}`,
        'Create or mount the directory first.',
      ],
      signature: ({ path, fault }) => [`can't write the signature: ${path} ${formatFault(fault)}`],
    },
    { requests: EXIT.usage },
  ),
  NOT_ASKED: refused('The signing request is for other signers', ({ name, signers }) => [
    `this request is for ${signers.join(', ')}, not for ${name}`,
  ]),
  KEY_UNREADABLE: usage("A key's file can't be read", ({ path, fault }) => [
    `can't read the key: ${path} ${formatFault(fault)}`,
  ]),
  KEY_IS_PRIVATE: usage('A private key was named instead of a public one', ({ path }) => [
    `${path} is a private key, which only its owner should have`,
    {
      text: 'Its owner can print the public key',
      command: `openssl pkey -in ${shellWord(path)} -pubout`,
    },
  ]),
  KEY_IS_PUBLIC: usage('A public key was named instead of a private one', ({ path }) => [
    `${path} is a public key, but signing needs the private key`,
  ]),
  KEY_INVALID: usage("A key can't be opened, or isn't one that the HSMs accept", {
    public: ({ path }) => [`${path} isn't a public key in PEM`],
    private: ({ path }) => [`${path} isn't a private key in PEM`],
    passphrase: ({ path }) => [`${path} can't be opened with this passphrase`],
    algorithm: ({ path, bits }) => [
      `${path} isn't an RSA key with ${bits} bits`,
      'Use the key that is registered on the HSMs.',
    ],
  }),
}

const within = (waitMs: number): string =>
  `within ${Math.round(waitMs / 1000)} s (--wait-for-approval)`

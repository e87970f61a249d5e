import type { Invocation, Report } from '../../../../domain/evidence/report/report.js'
import type { Provenance } from '../../../../domain/rotation/provenance.js'
import { type Content, type Markup, markup } from '../markup.js'
import { clockFrom, momentInWords } from '../utc.js'

type Fact = readonly [name: string, value: Content]

/** Who did the work, from where and with what, and who allowed it. */
export const peopleSection = (report: Report): Markup =>
  markup`<section aria-labelledby="people"><h2 id="people">Who did it, and with whose approval</h2>
<ol class="people">${report.invocations.map((one) => invocationOf(one, report))}</ol>
${packetsOf(report)}</section>`

const ACTS = { began: 'began it', resumed: 'resumed it', 'rolled back': 'rolled it back' } as const

const invocationOf = (invocation: Invocation, { utility, clusters }: Report): Markup => {
  const { at, act, user, host, pid, version, provenance } = invocation
  const facts: readonly Fact[] = [
    ['Program', `${version === null ? 'lockstep' : `lockstep ${version}`}, process ${pid}`],
    ['Utility', [utility, provenance?.utilityVersion].filter(Boolean).join(' ')],
    ...(provenance === undefined ? [] : factsOf(provenance, clusters.length)),
  ]
  const who = provenance?.behind === undefined ? user : markup`${provenance.behind} <small>as</small> ${user}`
  return markup`<li><h3>${who} <small>on</small> ${host} <small>${ACTS[act]}, <time datetime="${at}">${momentInWords(at)}</time></small></h3>
<dl class="facts">${facts.map(factOf)}</dl></li>
`
}

/** @param all how many clusters there are: an officer of all of them need not be told so */
const factsOf = (
  { aws, officers, approvers, clockAheadMs, reason, ticket }: Provenance,
  all: number,
): readonly Fact[] => [
  ...officers.map(
    ({ name, clusterIds }): Fact => [
      'Officer',
      clusterIds.length === all ? name : `${name} on ${clusterIds.join(', ')}`,
    ],
  ),
  ...aws.map(
    ({ profile, arn, trouble }): Fact => [
      profile === null ? 'AWS identity' : `AWS identity, profile ${profile}`,
      arn ?? `not known: ${trouble ?? 'AWS did not say'}`,
    ],
  ),
  ...(approvers === undefined || approvers.length === 0 ? [] : [['May approve', approvers.join(', ')] as const]),
  ['Clock', clockAheadMs === null ? 'not compared with that of AWS' : clockInWords(clockAheadMs)],
  ...(ticket === undefined ? [] : [['Ticket', ticket] as const]),
  ...(reason === undefined ? [] : [['Reason', reason] as const]),
]

const clockInWords = (aheadMs: number): string => {
  const seconds = Math.round(Math.abs(aheadMs) / 1000)
  if (seconds < 2) return 'agrees with that of AWS'
  return `${seconds} s ${aheadMs > 0 ? 'behind' : 'ahead of'} that of AWS`
}

const factOf = ([name, value]: Fact): Markup => markup`<div><dt>${name}</dt><dd>${value}</dd></div>`

const OPERATIONS = {
  'change-password': 'a password',
  'copy-user': 'a copy',
  login: 'a login',
  'register-factor': 'a second factor',
} as const

/** More than these nobody reads on a page. */
const MOST = 200

/** What officers approved on the HSMs, and owners of a second factor signed. */
const packetsOf = ({ packets = [], startedAt }: Report): Markup | null => {
  if (packets.length === 0) return null
  const clock = clockFrom(startedAt)
  return markup`<h3>Signed for the HSMs</h3>
<table class="packets"><thead><tr><th scope="col">What</th><th scope="col">Signed by</th><th scope="col">Result</th></tr></thead><tbody>${packets
    .slice(0, MOST)
    .map(
      ({ operation, user, region, clusterId, signedBy, end }) =>
        markup`<tr><td>${OPERATIONS[operation]} of ${user} <small>${region} ${clusterId}</small></td><td>${
          signedBy.length === 0 ? 'nobody' : signedBy.map(({ name, at }) => `${name} ${clock(at)}`).join(', ')
        }</td><td>${end === 'done' ? 'accepted' : end === null ? 'not known' : end.replace('-', ' ')}</td></tr>
`,
    )}</tbody></table>${packets.length > MOST ? markup`<p class="note">${packets.length - MOST} more are in the same report as JSON.</p>` : null}`
}

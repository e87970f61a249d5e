// The screen of `doctor`.

import { distinctBy, groupBy } from '../../core/collections.js'
import { capitalize, pluralize } from '../../core/text/format.js'
import type { Diagnosis } from '../../doctor/diagnose.js'
import { needsInit } from '../../doctor/diagnose.js'
import type { DoctorCheck } from '../../doctor/doctor-check.js'
import type { Block, Fact } from '../render/blocks.js'
import { Facts, Headline, paragraphs, problem, Table } from '../render/blocks.js'
import type { Text } from '../render/style.js'
import { paint } from '../render/style.js'
import { MAX_PRINTED_NOTES, renderHiddenNotesHint } from './findings.js'
import { renderSteps } from './step.js'

/** The checks that are made in each Region. */
const TOPICS: readonly DoctorCheck['topic'][] = [
  'identity',
  'cluster',
  'route',
  'state',
  'secret',
  'admin',
]

/**
 * The notes that are always shown: about a utility without `--config`, an untried route, and
 * access to the state. The others are minor.
 */
const SHOWN_NOTES: readonly DoctorCheck['topic'][] = ['utility', 'route', 'state']

/** Renders a row for each Region, and what is wrong. With `verbose`, it lists every check. */
export function renderDiagnosis({ checks, next }: Diagnosis, verbose = false): Block[] {
  const failedChecks = checks.filter(({ code }) => code !== null)
  const passedChecks = checks.filter(({ code, checked }) => checked && code === null)
  const notes = distinctBy(
    checks.filter(({ checked }) => !checked),
    ({ message }) => String(message),
  )
  const minorNotes = notes.filter(({ topic }) => !SHOWN_NOTES.includes(topic))
  const showsAllNotes = verbose || minorNotes.length <= MAX_PRINTED_NOTES
  const shownNotes = notes.filter(({ topic }) => showsAllNotes || SHOWN_NOTES.includes(topic))
  const rows = [...groupBy(checks, ({ region }) => region)].flatMap(([region, regionChecks]) =>
    region
      ? [
          [
            region,
            ...TOPICS.map((name) =>
              cellOfChecks(regionChecks.filter(({ topic }) => topic === name)),
            ),
          ],
        ]
      : [],
  )
  const facts = passedChecks
    .filter(({ topic }) => verbose || topic === 'utility' || topic === 'identity')
    .map(
      ({ topic, region, message }): Fact => [
        verbose && region ? `${region} ${topic}` : capitalize(topic),
        message.headline,
      ],
    )
  const examined = passedChecks.some(({ topic }) => topic === 'route')
    ? 'the utility, the routes or the access to AWS'
    : 'the utility or the sign-in to AWS'
  return paragraphs(
    failedChecks.length > 0
      ? new Headline('failed', `Found ${pluralize(failedChecks.length, 'problem')}`)
      : new Headline('ok', `Found no problem with ${examined}`),
    new Table(['Region', ...TOPICS.map(capitalize)], rows),
    new Facts(...distinctBy(facts, String)),
    [
      // One `init` cures all missing secrets, so it's named only once, as the next step.
      ...distinctBy(failedChecks, ({ message }) => String(message)).map((check) =>
        problem('failed', check.message, needsInit(check) ? null : check.remedy),
      ),
      ...shownNotes.filter(needsAction).map(({ message }) => problem('warning', message)),
      ...shownNotes
        .filter((note) => !needsAction(note))
        .map(({ message }) => paint('detail', `Note: ${message.headline}`)),
      ...renderHiddenNotesHint(notes.length - shownNotes.length),
    ],
    renderSteps(next),
  )
}

/** Tells whether a note is about a utility without `--config`, or about access to the state. */
function needsAction({ topic }: DoctorCheck): boolean {
  return topic === 'utility' || topic === 'state'
}

function cellOfChecks(checks: readonly DoctorCheck[]): Text {
  if (checks.some(({ code }) => code !== null)) return paint('failed', 'failed')
  if (checks.some(({ checked }) => !checked)) return paint('unknown', 'not tried')
  return checks.length > 0 ? 'ok' : '-'
}

import { expect, test } from '@jest/globals'
import { checkNotifyRegion } from '../../src/doctor/aws-checks.js'
import type { Job, Shared } from '../../src/doctor/job.js'
import { parseNotifyForm } from '../../src/notifications/notify-form.js'
import { twoClones } from '../helpers/clusters.js'

const { a, b } = twoClones()
const topicIn = (region: string) => `sns:arn:aws:sns:${region}:111122223333:hsm`

test.each([
  ["a topic in the source's Region", 1, [topicIn(a.region)], [a, b]],
  ['a topic in each Region', 0, [topicIn(a.region), topicIn(b.region)], [a, b]],
  ['a topic and a command', 0, [topicIn(a.region), 'command:true'], [a, b]],
  ['no Region to fail over to', 0, [topicIn(a.region)], [a]],
  ['no receiver', 0, [], [a, b]],
])('with %s, doctor has %i warnings about a lost Region', async (_, count, notify, clusters) => {
  const job: Partial<Job> = { notifying: { forms: notify.map(parseNotifyForm), key: null } }
  const shared: Partial<Shared> = { clusters: Promise.resolve(clusters) }
  expect(await checkNotifyRegion(job as Job, shared as Shared)).toHaveLength(count)
})

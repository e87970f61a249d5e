import { randomUUID } from 'node:crypto'
import { AwsError } from './aws-error.js'
import { queryAnswer } from './query-answer.js'
import type { AwsWorld } from './world.js'

/** Something that was published to a topic. There is every topic that is named. */
export interface SentMessage {
  readonly service: 'sns'
  readonly region: string
  /** ARN of the topic. */
  readonly to: string
  readonly subject: string
  /** What machines get of it. */
  readonly message: string
  /** What subscriptions can filter by. */
  readonly attributes: Readonly<Record<string, string>>
}

const SNS = 'http://sns.amazonaws.com/doc/2010-03-31/'

/** Amazon SNS as far as publishing to a topic goes. Source: Amazon SNS API, `Publish`, `GetTopicAttributes`. */
export const answerSns = (
  { messages }: AwsWorld,
  { region }: { readonly region: string },
  form: URLSearchParams,
  requestId: string,
): string => {
  const [action, to] = [form.get('Action') ?? '', form.get('TopicArn') ?? '']
  if (to.split(':')[3] !== region) throw new AwsError('InvalidParameter', 'Invalid parameter: TopicArn')
  if (action === 'GetTopicAttributes') return queryAnswer(SNS, action, requestId, { Attributes: {} })
  if (action !== 'Publish') throw new AwsError('InvalidAction', `Could not find operation ${action}`)
  const subject = form.get('Subject') ?? ''
  if (subject.length >= 100) throw new AwsError('InvalidParameter', 'Invalid parameter: Subject')
  if (to.endsWith('.fifo') && !(form.get('MessageGroupId') && form.get('MessageDeduplicationId'))) {
    throw new AwsError(
      'InvalidParameter',
      'Invalid parameter: The MessageGroupId parameter is required for FIFO topics',
    )
  }
  const message = messageOf(form)
  messages.push({ service: 'sns', region, to, subject, message, attributes: attributesOf(form) })
  return queryAnswer(SNS, action, requestId, { MessageId: randomUUID() })
}

/** With `MessageStructure` `json` there is one for each way of delivery. */
const messageOf = (form: URLSearchParams): string => {
  const text = form.get('Message') ?? ''
  if (form.get('MessageStructure') !== 'json') return text
  const byProtocol = JSON.parse(text) as { readonly default?: unknown }
  if (typeof byProtocol.default === 'string') return byProtocol.default
  throw new AwsError('InvalidParameter', 'Invalid parameter: Message Structure - No default entry in JSON message body')
}

const attributesOf = (form: URLSearchParams): Readonly<Record<string, string>> => {
  const names = [...form].filter(([key]) => /^MessageAttributes\.entry\.\d+\.Name$/.test(key))
  return Object.fromEntries(
    names.map(([key, name]) => [name, form.get(key.replace(/Name$/, 'Value.StringValue')) ?? '']),
  )
}

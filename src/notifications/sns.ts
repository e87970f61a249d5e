import { GetTopicAttributesCommand, PublishCommand, SNSClient } from '@aws-sdk/client-sns'
import { parseResource } from '../aws/access.js'
import { clientOptions } from '../aws/client-options.js'
import type { AwsContext } from '../aws/context.js'
import { failureOf } from '../aws/failure.js'
import { failedRequest, type Receiver, Undelivered } from './receiver.js'

/** A Subject has fewer than 100 characters. Source: Amazon SNS API, `Publish`. */
const MAX_SUBJECT_LENGTH = 99

/** Email and SMS subscribers get the `text`, all others the whole document. */
export const snsTopic = async (
  aws: AwsContext,
  name: string,
  env: NodeJS.ProcessEnv,
): Promise<Receiver> => {
  const topic = parseResource(name)
  const arn = topic.id
  // The outbox retries, so the SDK doesn't.
  const tuning = {
    maxAttempts: 1,
    timeouts: { connectionTimeout: 5_000, requestTimeout: 10_000 },
    env,
  }
  const client = new SNSClient(
    await clientOptions(aws.signIn, 'sns', await aws.accessTo(topic), tuning),
  )
  return {
    name: `sns:${arn}`,
    check: (abortSignal) =>
      checkTopic(client.send(new GetTopicAttributesCommand({ TopicArn: arn }), { abortSignal })),
    send: async (notification, abortSignal) => {
      const { id, event, family, outcome, rotationId, text, simulator } = notification
      const subject = `${simulator ? 'SIMULATOR ' : ''}lockstep: ${family ?? rotationId ?? 'rotation'} ${event}`
      const Message = JSON.stringify({
        default: JSON.stringify(notification),
        email: text,
        sms: text,
      })
      const input = {
        TopicArn: arn,
        Subject: subject.slice(0, MAX_SUBJECT_LENGTH),
        Message,
        MessageStructure: 'json',
        MessageAttributes: Object.fromEntries(
          Object.entries({ event, family, outcome }).flatMap(([name, value]) =>
            value === null ? [] : [[name, { DataType: 'String', StringValue: value }]],
          ),
        ),
        ...(arn.endsWith('.fifo') && {
          MessageGroupId: rotationId ?? 'lockstep',
          MessageDeduplicationId: id,
        }),
      }
      await client.send(new PublishCommand(input), { abortSignal }).catch(fail)
    },
    close: () => client.destroy(),
  }
}

/** A role that may publish may still be denied `GetTopicAttributes`. */
const checkTopic = async (answer: Promise<unknown>): Promise<void> => {
  await answer.catch((error: Error) => {
    if (error.name === 'NotFoundException')
      throw new Undelivered({ code: 'NOTIFY_FAILED', reason: 'no-topic' }, { isFinal: true })
    if (failureOf(error).kind !== 'denied') fail(error)
  })
}

const fail = (error: unknown): never => {
  const { kind } = failureOf(error)
  const isFinal = kind === 'denied' || kind === 'rejected'
  throw new Undelivered(failedRequest(error), { isFinal })
}

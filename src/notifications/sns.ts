import { GetTopicAttributesCommand, PublishCommand, SNSClient } from '@aws-sdk/client-sns'
import { toFailure } from '../aws/failure.js'
import { AwsHttpHandler } from '../aws/http/handler.js'
import { credentialsFor } from '../aws/sign-in/credentials.js'
import { type Receiver, Undelivered } from './receiver.js'

/** A Subject has fewer than 100 characters. Source: Amazon SNS API, `Publish`. */
const MAX_SUBJECT_LENGTH = 99

/** Email and SMS subscribers get the `text`, all others the whole document. */
export const snsTopic = (arn: string, env: NodeJS.ProcessEnv): Receiver => {
  const client = new SNSClient(optionsFor(arn, env))
  return {
    name: `sns:${arn}`,
    check: (abortSignal) => checkTopic(client.send(new GetTopicAttributesCommand({ TopicArn: arn }), { abortSignal })),
    send: async (notification, abortSignal) => {
      const { id, event, family, outcome, rotationId, text } = notification
      const Message = JSON.stringify({ default: JSON.stringify(notification), email: text, sms: text })
      const input = {
        TopicArn: arn,
        Subject: `lockstep: ${family ?? rotationId ?? 'rotation'} ${event}`.slice(0, MAX_SUBJECT_LENGTH),
        Message,
        MessageStructure: 'json',
        MessageAttributes: Object.fromEntries(
          Object.entries({ event, family, outcome }).flatMap(([name, value]) =>
            value === null ? [] : [[name, { DataType: 'String', StringValue: value }]],
          ),
        ),
        ...(arn.endsWith('.fifo') && { MessageGroupId: rotationId ?? 'lockstep', MessageDeduplicationId: id }),
      }
      await client.send(new PublishCommand(input), { abortSignal }).catch(fail)
    },
    close: () => client.destroy(),
  }
}

/** The outbox retries, so the SDK doesn't. */
const optionsFor = (arn: string, env: NodeJS.ProcessEnv) => {
  const region = arn.split(':')[3]
  const endpoint = env['AWS_ENDPOINT_URL_SNS'] || env['AWS_ENDPOINT_URL'] || undefined
  return {
    ...(region !== undefined && { region }),
    ...(endpoint !== undefined && { endpoint }),
    credentials: credentialsFor({ profile: null }, { region, endpointUrl: env['AWS_ENDPOINT_URL'] || undefined }),
    maxAttempts: 1,
    requestHandler: new AwsHttpHandler(null, env, { connectionTimeout: 5_000, requestTimeout: 10_000 }),
  }
}

/** A role that may publish may still be denied `GetTopicAttributes`. */
const checkTopic = async (answer: Promise<unknown>): Promise<void> => {
  await answer.catch((error: Error) => {
    if (error.name === 'NotFoundException') throw new Undelivered('the topic does not exist', { isFinal: true })
    if (toFailure(error).kind !== 'denied' && !/^Authorization/.test(error.name)) fail(error)
  })
}

const fail = (error: unknown): never => {
  const { message, advice, kind } = toFailure(error)
  const isFinal = kind === 'denied' || /^(Authorization|NotFound|InvalidParameter)/.test((error as Error).name)
  throw new Undelivered(message, { isFinal, next: advice })
}

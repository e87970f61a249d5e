// Sends a notification to an SNS topic, a webhook or a command.

import { parseArn } from '../../aws/arn.js'
import { type AwsScope, fetchCallerOrUnknown } from '../../aws/aws.js'
import { awsError } from '../../aws/errors.js'
import { firstLine } from '../../core/text/format.js'
import type { FamilyContext } from '../../family/context/family.js'
import type { Outcome } from '../../family/results/command-result.js'
import { readSource } from '../../family/settings/password-source.js'
import type { Receiver } from '../../family/settings/settings.js'

/** What a receiver gets as JSON. */
export interface Notification {
  /** The whole message as readable text. The key is `text` because Slack displays that key. */
  readonly text: string
  readonly family: string
  /** The command that sends it, such as `rotate start`. */
  readonly command: string
  readonly outcome: Outcome | 'signatures-needed'
  /** The code of the error, or else of the worst finding, if there is one. */
  readonly code: string | null
  /** `critical` if a person must act, so that a pager can take only those messages. */
  readonly severity: 'critical' | 'info'
  readonly simulated: boolean
  /** When it was sent, in UTC and ISO 8601. */
  readonly at: string
}

/** One notification on its way to one receiver. */
export interface Delivery {
  readonly family: FamilyContext
  readonly receiver: Receiver
  /**
   * The Region and AWS identity for the SNS topic, or for the secret that has the webhook's URL.
   */
  readonly scope: AwsScope
  readonly message: Notification
  readonly signal: AbortSignal
}

/** The longest subject that SNS accepts. Source: Amazon SNS API, `Publish`. */
const MAX_SUBJECT_LENGTH = 99

/**
 * Sends a message to one receiver. Failures such as network errors are thrown.
 * @returns null on success, or else how the receiver refused the message, such as `HTTP 403`
 */
export function deliver(delivery: Delivery): Promise<string | null> {
  return { sns: publishToTopic, webhook: postToWebhook, command: pipeToCommand }[
    delivery.receiver.kind
  ](delivery)
}

async function publishToTopic({
  family,
  receiver,
  scope,
  message,
  signal,
}: Delivery): Promise<null> {
  const { PublishCommand } = await import('@aws-sdk/client-sns')
  const { outcome, text } = message
  let arn = receiver.value
  if (parseArn(arn) === null) {
    // STS may have failed earlier in the run, or may fail only now.
    const caller =
      parseArn(await fetchCallerOrUnknown(family.aws, scope)) ??
      parseArn(await family.aws.fetchCallerArn(scope))
    arn = `arn:${caller?.partition}:sns:${scope.region}:${caller?.account}:${receiver.value}`
  }
  const command = new PublishCommand({
    TopicArn: arn,
    // A reason can have any character, and SNS must not refuse the message because of one.
    Subject: firstLine(text)
      .replace(/[^ -~]/gu, '?')
      .slice(0, MAX_SUBJECT_LENGTH),
    // MessageStructure isn't used, because AWS doesn't say what a subscription's filter would see.
    // So an email shows this JSON as it is, in which only `lines` is easy to read.
    Message: JSON.stringify({ lines: text.split('\n'), ...message }, null, 2),
    MessageAttributes: { outcome: { DataType: 'String', StringValue: outcome } },
  })
  const client = await family.aws.sns(scope)
  await client.send(command, { abortSignal: signal }).catch((error) => {
    throw awsError(error, `Publish to ${receiver.value}`, scope)
  })
  return null
}

/**
 * Posts the message to a webhook. It uses the same HTTP handler as the calls to AWS, so that the
 * proxy and the CA bundle apply. That handler doesn't follow redirects.
 */
async function postToWebhook({
  family,
  receiver,
  scope,
  message,
  signal,
}: Delivery): Promise<string | null> {
  const { HttpRequest } = await import('@smithy/core/protocols')
  const { HttpHandler } = await import('../../aws/http-handler.js')
  const { io, aws } = family
  const storedUrl =
    receiver.urlSource &&
    (await readSource(receiver.urlSource, { label: "a webhook's URL", io, aws, scope }))
  const url = new URL(firstLine(storedUrl?.reveal() ?? receiver.value))
  // The text may quote AWS, an HSM or the state. Escape "<", because Slack would turn <…> into a
  // link or a mention.
  const body = JSON.stringify({ ...message, text: message.text.replaceAll('<', '&lt;') })
  const request = new HttpRequest({
    method: 'POST',
    protocol: url.protocol,
    hostname: url.hostname,
    ...(url.port && { port: Number(url.port) }),
    path: url.pathname + url.search,
    headers: { 'content-type': 'application/json', 'user-agent': 'lockstep' },
    body,
  })
  const handler = await HttpHandler.open(scope, { signal })
  const { statusCode } = (await handler.handle(request, { abortSignal: signal })).response
  return statusCode < 300 ? null : `HTTP ${statusCode}`
}

/** Runs the receiver's command, with the notification as JSON on its standard input. */
async function pipeToCommand({
  family,
  receiver,
  message,
  signal,
}: Delivery): Promise<string | null> {
  const { error } = await family.runCommand(receiver.value, {
    variables: { LOCKSTEP_OUTCOME: message.outcome, LOCKSTEP_TEXT: message.text },
    input: Buffer.from(`${JSON.stringify(message)}\n`),
    // Its output isn't an answer, so it may be of any length.
    onOutput: () => undefined,
    signal,
  })
  return error && `it ${error}`
}

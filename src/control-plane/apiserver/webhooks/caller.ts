/** Calls one mutating or validating webhook. */
import { errors } from '../../../kube/api/machinery/errors.ts';
import type { WebhookClient } from '../../../kube/component-base/webhook/client.ts';
import { WebhookCallError } from '../../../kube/component-base/webhook/response.ts';
import { DecodeError } from '../../../kube/schema/decode/decode.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import type { Attributes } from '../policies/attributes.ts';
import type { Hook } from './hooks.ts';
import type { Invocation } from './invocation.ts';
import {
  dryRunUnsupported,
  InvalidResponseError,
  readReview,
  rejection,
  reviewFor,
  type WebhookResponse,
  webhookFault,
} from './review.ts';

/** The call failed or its response was invalid. The webhook's failure policy applies. */
export class WebhookCallFailed extends Error {
  /** For the metrics. */
  readonly code: number;

  constructor(webhook: string, why: string, code: number) {
    super(`failed calling webhook ${quote(webhook)}: ${why}`);
    this.code = code;
  }
}

const DEFAULT_TIMEOUT_SECONDS = 10;
const withoutSideEffects: ReadonlySet<string> = new Set(['None', 'NoneOnDryRun']);

/**
 * Returns the response if the webhook allows the request. Rejects with WebhookCallFailed, or with ApiError for a
 * denial.
 */
export async function callWebhook(
  client: WebhookClient,
  hook: Hook,
  attributes: Attributes,
  invocation: Invocation,
  mutating: boolean,
): Promise<WebhookResponse> {
  const { webhook } = hook;
  const { context, dryRun } = attributes.request;
  if (dryRun && !withoutSideEffects.has(webhook.sideEffects)) throw dryRunUnsupported(webhook.name);
  const answer = await answerOf(client, hook, attributes, invocation, mutating);
  for (const [key, value] of Object.entries(answer.auditAnnotations))
    context.audit?.add(`${webhook.name}/${key}`, value);
  for (const warning of answer.warnings) context.warn(warning);
  if (!answer.allowed) throw rejection(webhook.name, answer.status);
  return answer;
}

async function answerOf(
  client: WebhookClient,
  { webhook, configuration }: Hook,
  attributes: Attributes,
  invocation: Invocation,
  mutating: boolean,
): Promise<WebhookResponse> {
  const { name, clientConfig, admissionReviewVersions, timeoutSeconds = DEFAULT_TIMEOUT_SECONDS } = webhook;
  // Each webhook gets its own copy of the object, which may be large.
  if (attributes.slice.over) await attributes.slice.next();
  const review = reviewFor(admissionReviewVersions, attributes, invocation);
  if (!review) {
    const why = 'webhook does not accept known AdmissionReview versions (v1, v1beta1)';
    throw new WebhookCallFailed(name, `could not create admission objects: ${why}`, 400);
  }
  const { context, target, operation } = attributes.request;
  const span = context.span?.child(`Call ${mutating ? 'mutating' : 'validating'} webhook`, {
    configuration,
    webhook: name,
    resource: `${target.resource.group}/${target.resource.version}, Resource=${target.resource.data.resource}`,
    subresource: target.subresource,
    operation,
    UID: review.uid,
  });
  try {
    const { signal, timing } = context;
    const call = client.call(clientConfig, review.body, { timeoutMs: timeoutSeconds * 1000, signal, span });
    return readReview(review, mutating, await (timing?.exclude(call) ?? call));
  } catch (error) {
    if (error instanceof InvalidResponseError)
      throw new WebhookCallFailed(name, `received invalid webhook response: ${error.message}`, 503);
    if (error instanceof DecodeError)
      throw new WebhookCallFailed(name, `failed to call webhook: ${error.message}`, 503);
    if (error instanceof WebhookCallError) {
      throw new WebhookCallFailed(name, `failed to call webhook: ${error.message}`, error.code);
    }
    throw error;
  } finally {
    span?.end();
  }
}

/** The error for failurePolicy Fail. */
export const failedClosed = (failure: WebhookCallFailed) => webhookFault(failure.message);

/** Stops calling webhooks once the client has disconnected. */
export function throwIfAbandoned({ request }: Attributes): void {
  if (request.context.signal?.aborted) throw errors.timeout('request did not complete within requested timeout', 0);
}

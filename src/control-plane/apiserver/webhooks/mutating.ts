import type { MutatingWebhook } from '../../../kube/api/admissionregistration/v1.gen.ts';
import type { KubeObject, Mutable } from '../../../kube/api/machinery/resource.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { cloneJson, isJsonObject, parseExactJson } from '../../../kube/schema/json/json.ts';
import { jsonSyntaxError } from '../../../kube/schema/json/json-syntax.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { goJsonKind } from '../../../kube/schema/patch/patch-error.ts';
import type { AdmissionPlugin, AdmissionRequest, Reinvocation } from '../interfaces/admission.ts';
import { Attributes } from '../policies/attributes.ts';
import { replaceContents, toRequestVersion } from '../policies/views.ts';
import { WebhookAudit } from './audit.ts';
import { callWebhook, failedClosed, throwIfAbandoned, WebhookCallFailed } from './caller.ts';
import { type Hook, HookSource } from './hooks.ts';
import { type Invocation, invocationOf } from './invocation.ts';
import { patchedBy } from './patch.ts';
import { handlesWebhooks, type WebhookOptions } from './plugins.ts';
import { type WebhookResponse, webhookFault } from './review.ts';

type Changeable = AdmissionRequest & { readonly object: Mutable<KubeObject> | undefined };

const NAME = 'MutatingAdmissionWebhook';

/** Reinvocation state of one request. */
interface Rounds {
  /** The object after the webhooks ran, if one of them may be reinvoked. */
  output: unknown;
  /** Invoked webhooks with reinvocationPolicy IfNeeded. */
  readonly asked: Set<string>;
  /** Those that must be reinvoked. */
  readonly due: Set<string>;
}

/**
 * Calls the matching mutating webhooks in order.
 * https://kubernetes.io/docs/reference/access-authn-authz/extensible-admission-controllers/
 */
export function mutatingAdmissionWebhook(options: WebhookOptions): AdmissionPlugin {
  const source = new HookSource<MutatingWebhook>(options.objects, 'mutatingwebhookconfigurations', options.manifests);
  return {
    name: NAME,
    handles: handlesWebhooks(options),
    idle: () => source.idle,
    async admit(request, reinvocation) {
      const hooks = await source.hooks(request);
      if (hooks.length === 0) return;
      const rounds = roundsOf(reinvocation);
      if (reinvocation.again && !deepEqual(rounds.output, request.object)) changed(rounds);
      const attributes = await Attributes.of(request, options);
      for (const [index, hook] of hooks.entries()) {
        const invocation = await invocationOf(hook, attributes, options);
        // A webhook that was skipped in the first round is skipped in the second too.
        if (!invocation || (reinvocation.again && !rounds.due.has(hook.id))) continue;
        throwIfAbandoned(attributes);
        const audit = new WebhookAudit(request.context.audit, hook, reinvocation.again ? 1 : 0, index);
        if (await askOne(options, hook, attributes, invocation, request, audit)) {
          changed(rounds);
          reinvocation.request();
        }
        if (hook.webhook.reinvocationPolicy === 'IfNeeded') rounds.asked.add(hook.id);
      }
      // Clone, because later plugins mutate the object in place.
      rounds.output = rounds.asked.size > 0 ? cloneJson(request.object) : undefined;
    },
  };
}

function roundsOf({ state }: Reinvocation): Rounds {
  // Safe cast: only this plugin uses the key.
  let rounds = state.get(NAME) as Rounds | undefined;
  if (!rounds) {
    rounds = { output: undefined, asked: new Set(), due: new Set() };
    state.set(NAME, rounds);
  }
  return rounds;
}

function changed({ asked, due }: Rounds): void {
  for (const id of asked) due.add(id);
  asked.clear();
}

/** Whether the webhook changed the object. */
async function askOne(
  options: WebhookOptions,
  hook: Hook,
  attributes: Attributes,
  invocation: Invocation,
  request: Changeable,
  audit: WebhookAudit,
): Promise<boolean> {
  const { name, failurePolicy } = hook.webhook;
  const began = performance.now();
  const observe = (error: unknown, ignored: boolean) =>
    options.metrics.observe(name, 'admit', request.operation, (performance.now() - began) / 1000, error, ignored);
  try {
    const answer = await callWebhook(options.client, hook, attributes, invocation, true);
    const isChanged = await apply(options, hook, answer, attributes, invocation, request, audit);
    observe(undefined, false);
    audit.asked(isChanged);
    return isChanged;
  } catch (error) {
    const ignored = error instanceof WebhookCallFailed && failurePolicy === 'Ignore';
    observe(error, ignored);
    audit.asked(false);
    if (ignored) {
      audit.failedOpen();
      return false;
    }
    throw error instanceof WebhookCallFailed ? failedClosed(error) : error;
  }
}

async function apply(
  { model, convert }: WebhookOptions,
  { webhook }: Hook,
  answer: WebhookResponse,
  attributes: Attributes,
  { matched, object }: Invocation,
  request: Changeable,
  audit: WebhookAudit,
): Promise<boolean> {
  const operations = answer.patch === '' ? [] : operationsOf(webhook.name, answer);
  if (operations.length === 0) return false;
  if (!object || !request.object) {
    const what = `admission webhook ${quote(webhook.name)} attempted to modify the object, which is not supported for this operation`;
    throw webhookFault(what);
  }
  if (answer.patchType !== 'JSONPatch') {
    throw new WebhookCallFailed(webhook.name, `unsupported patch type ${quote(answer.patchType)}`, 400);
  }
  const result = patchedBy(operations, object, model, { ...request.target, resource: matched.resource });
  audit.patched(operations);
  if (deepEqual(result, object)) return false;
  replaceContents(request.object, await toRequestVersion(attributes, result, request.object, matched, convert));
  return true;
}

/** Parses the operations of a response's patch. */
function operationsOf(webhook: string, { patch }: WebhookResponse): readonly unknown[] {
  const undecodable = (why: string) =>
    new WebhookCallFailed(webhook, `received undecodable patch in webhook response: ${why}`, 503);
  let value: unknown;
  try {
    value = parseExactJson(patch);
  } catch {
    throw undecodable(jsonSyntaxError(Buffer.from(patch)) ?? 'unexpected end of JSON input');
  }
  if (value === null) return [];
  if (!Array.isArray(value)) {
    throw undecodable(`json: cannot unmarshal ${goJsonKind(value)} into Go value of type jsonpatch.Patch`);
  }
  const odd = value.find((operation) => !isJsonObject(operation) && operation !== null);
  if (odd !== undefined) {
    throw undecodable(`json: cannot unmarshal ${goJsonKind(odd)} into Go value of type jsonpatch.Operation`);
  }
  return value;
}

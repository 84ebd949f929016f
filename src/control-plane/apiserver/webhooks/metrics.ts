import { ApiError } from '../../../kube/api/machinery/errors.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { labelText, Registry } from '../../../lib/metrics.ts';
import type { ObjectReader } from '../cache/object-reader.ts';
import type { AdmissionOperation } from '../interfaces/admission.ts';
import { WebhookCallFailed } from './caller.ts';

/** From 5 ms up to the range of the maximum webhook timeout. */
const bounds = [0.005, 0.025, 0.1, 0.5, 1, 2.5, 10, 25];
/** Higher codes are clamped, to bound the label's cardinality. */
const MAX_CODE = 600;

type Configuration = KubeObject & { readonly webhooks?: readonly { readonly name: string }[] };

export type WebhookType = 'admit' | 'validating';

/** kube-apiserver's admission webhook metrics. */
export class WebhookMetrics {
  readonly #objects: () => ObjectReader | undefined;
  readonly #registry = new Registry(({ name, type }) =>
    this.#isConfigured(name, type === 'admit' ? 'mutating' : 'validating'),
  );
  readonly #seconds = this.#registry.histogram(
    'apiserver_admission_webhook_admission_duration_seconds',
    '[STABLE] Latency of admission webhooks in seconds.',
    bounds,
  );
  readonly #requests = this.#registry.counter('apiserver_admission_webhook_request_total', '[ALPHA] Webhooks asked.');
  readonly #rejections = this.#registry.counter(
    'apiserver_admission_webhook_rejection_count',
    '[ALPHA] Requests rejected by an admission webhook or by a failed call to one.',
  );
  readonly #failOpen = this.#registry.counter(
    'apiserver_admission_webhook_fail_open_count',
    '[ALPHA] Requests admitted despite a failed webhook call (failurePolicy Ignore).',
  );

  constructor(objects: () => ObjectReader | undefined) {
    this.#objects = objects;
  }

  #isConfigured(name: string | undefined, kind: 'mutating' | 'validating'): boolean {
    const all: readonly Configuration[] =
      this.#objects()?.list('admissionregistration.k8s.io', 'v1', `${kind}webhookconfigurations`, '') ?? [];
    return all.some(({ webhooks }) => webhooks?.some((webhook) => webhook.name === name));
  }

  /** Records a webhook's response or failure. `ignored` means that it failed open. */
  observe(
    name: string,
    type: WebhookType,
    operation: AdmissionOperation,
    seconds: number,
    error: unknown,
    ignored: boolean,
  ): void {
    const rejected = error !== undefined && !ignored;
    const code = codeOf(error);
    const common = { name, type, operation };
    this.#seconds.observe(labelText({ ...common, rejected: String(rejected) }), seconds);
    this.#requests.add(labelText({ ...common, code, rejected: String(rejected) }));
    if (rejected) {
      this.#rejections.add(labelText({ ...common, error_type: errorType(error), rejection_code: code }));
    } else if (error !== undefined) this.#failOpen.add(labelText({ name, type }));
  }

  render(lines: string[]): void {
    this.#registry.render(lines);
  }
}

function codeOf(error: unknown): number {
  if (error === undefined) return 200;
  return error instanceof WebhookCallFailed || error instanceof ApiError ? Math.min(error.code, MAX_CODE) : 0;
}

function errorType(error: unknown): string {
  if (error instanceof WebhookCallFailed) return 'calling_webhook_error';
  return error instanceof ApiError ? 'no_error' : 'apiserver_internal_error';
}

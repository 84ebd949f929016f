import * as v from 'valibot';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { ConfigError } from '../../../kube/component-base/config-file/read.ts';
import { readWebhookKubeconfig, type WebhookKubeconfig } from '../../../kube/component-base/webhook/kubeconfig.ts';
import { isJsonObject } from '../../../kube/schema/json/json.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { ExpiringMap } from '../../../lib/collections/expiring-map.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { section, validate } from '../../../lib/validate.ts';
import type { PluginConfigurations } from '../admission/plugin-configuration.ts';
import { admissionForbidden, mutableOf, objectOf } from '../admission/readers.ts';
import type { AdmissionPlugin, AdmissionRequest } from '../interfaces/admission.ts';

const name = 'ImagePolicyWebhook';
const auditPrefix = 'imagepolicywebhook.image-policy.k8s.io/';
const failedOpen = 'alpha.image-policy.k8s.io/failed-open';
/** Size of the response cache. */
const MAX_RESPONSES = 1024;

export interface ImagePolicySettings {
  readonly kubeconfig: WebhookKubeconfig;
  /** Cache TTLs and the initial retry backoff. A TTL of 0 disables caching. */
  readonly allowTtlMs: number;
  readonly denyTtlMs: number;
  readonly retryBackoffMs: number;
  /** Whether to admit pods when the webhook fails. */
  readonly defaultAllow: boolean;
}

const policySchema = section({
  kubeConfigFile: v.pipe(v.string(), v.nonEmpty('is missing')),
  ...v.entriesFromList(['allowTTL', 'denyTTL', 'retryBackoff'], v.nullish(v.number(), 0)),
  defaultAllow: v.optional(v.boolean(), false),
});

interface Decoded extends Omit<ImagePolicySettings, 'kubeconfig'> {
  readonly file: string;
}

/** Reads the plugin's configuration, which has no kind. Throws a ConfigurationError. */
export function readImagePolicy(configurations: PluginConfigurations): ImagePolicySettings | undefined {
  const decoded = configurations.check(name, decode);
  if (!decoded) return undefined;
  const { file, ...settings } = decoded;
  return { ...settings, kubeconfig: readWebhookKubeconfig(file, `--admission-control-config-file: ${name}`) };
}

function decode(value: unknown): Decoded {
  const { kubeConfigFile, defaultAllow, ...policy } = validate(
    v.object({ imagePolicy: policySchema }),
    value,
  ).imagePolicy;
  const minutes = 60_000;
  return {
    file: kubeConfigFile,
    defaultAllow,
    allowTtlMs: duration(policy.allowTTL, 'allowTTL', 1000, { least: 1000, most: 30 * minutes, usual: 5 * minutes }),
    denyTtlMs: duration(policy.denyTTL, 'denyTTL', 1000, { least: 1000, most: 30 * minutes, usual: 30_000 }),
    retryBackoffMs: duration(policy.retryBackoff, 'retryBackoff', 1, { least: 1, most: 5 * minutes, usual: 500 }),
  };
}

/** Returns milliseconds. 0 selects the default and -1 disables. */
function duration(
  value: number,
  field: string,
  unit: number,
  { least, most, usual }: { readonly least: number; readonly most: number; readonly usual: number },
): number {
  if (value === 0) return usual;
  if (value === -1) return 0;
  const ms = value * unit;
  if (!(ms >= least && ms <= most))
    throw new ConfigError(
      `imagePolicy.${field}: valid value is between ${least / unit} and ${most / unit}, got ${value}`,
    );
  return ms;
}

interface Answer {
  readonly allowed: boolean;
  readonly reason: string;
  readonly auditAnnotations: Readonly<Record<string, string>>;
}

export interface ImagePolicyOptions {
  readonly settings: ImagePolicySettings;
  readonly clock: Clock;
  /** Posts an ImageReview and resolves with the parsed response. */
  readonly ask: (review: object) => Promise<unknown>;
}

/**
 * Admits pods whose images a webhook allows.
 * https://kubernetes.io/docs/reference/access-authn-authz/admission-controllers/#imagepolicywebhook
 */
export function imagePolicyWebhook({ settings, clock, ask }: ImagePolicyOptions): AdmissionPlugin {
  /** By review spec. */
  const answers = new ExpiringMap<Answer>(clock, MAX_RESPONSES);

  const answered = async (spec: object): Promise<Answer> => {
    const key = JSON.stringify(spec);
    const known = answers.get(key);
    if (known) return known.value;
    const review = { kind: 'ImageReview', apiVersion: 'imagepolicy.k8s.io/v1alpha1', metadata: {}, spec };
    const answer = readAnswer(await ask({ ...review, status: { allowed: false } }));
    const ttl = answer.allowed ? settings.allowTtlMs : settings.denyTtlMs;
    answers.set(key, answer, ttl);
    return answer;
  };

  return {
    name,
    handles: (operation, group, resource, subresource) =>
      (operation === 'CREATE' || operation === 'UPDATE') &&
      group === '' &&
      resource === 'pods' &&
      (subresource === '' || subresource === 'ephemeralcontainers'),

    async validate(request) {
      let answer: Answer;
      try {
        answer = await answered(specOf(request));
      } catch (error) {
        failed(request, error);
        return;
      }
      for (const [key, value] of Object.entries(answer.auditAnnotations))
        request.context.audit?.add(auditPrefix + key, value);
      if (answer.allowed) return;
      throw admissionForbidden(
        request,
        answer.reason
          ? `image policy webhook backend denied one or more images: ${answer.reason}`
          : 'one or more images rejected by webhook backend',
      );
    },
  };

  function failed(request: AdmissionRequest, error: unknown): void {
    // Kubernetes nests one Forbidden message in another here.
    if (!settings.defaultAllow) {
      const why = messageOf(error);
      throw admissionForbidden(request, admissionForbidden(request, why).message);
    }
    request.context.audit?.add(`${auditPrefix}failed-open`, 'true');
    // Safe to mutate during validation: this object is the one to be stored, and is not shared yet.
    const { metadata } = mutableOf<Pod>(request);
    metadata.annotations = { ...metadata.annotations, [failedOpen]: 'true' };
  }
}

function specOf(request: AdmissionRequest): object {
  const { spec, metadata } = objectOf<Pod>(request);
  const containers =
    request.target.subresource === ''
      ? [...spec.containers, ...(spec.initContainers ?? [])]
      : (spec.ephemeralContainers ?? []);
  const annotations = Object.entries(metadata.annotations ?? {}).filter(([key]) =>
    key.includes('.image-policy.k8s.io/'),
  );
  return {
    containers: containers.map(({ image }) => ({ image })),
    ...(annotations.length > 0 && { annotations: Object.fromEntries(annotations) }),
    namespace: request.target.namespace,
  };
}

function readAnswer(value: unknown): Answer {
  const status = isJsonObject(value) ? value.status : undefined;
  if (!isJsonObject(status)) throw new Error('the response is not an ImageReview');
  const { allowed, reason, auditAnnotations } = status;
  const annotations = isJsonObject(auditAnnotations) ? Object.entries(auditAnnotations) : [];
  return {
    allowed: allowed === true,
    reason: typeof reason === 'string' ? reason : '',
    auditAnnotations: Object.fromEntries(
      annotations.filter((entry): entry is [string, string] => typeof entry[1] === 'string'),
    ),
  };
}

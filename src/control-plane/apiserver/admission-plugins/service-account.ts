import type {
  Container,
  Pod,
  ProjectedVolumeSource,
  ServiceAccount,
  VolumeProjection,
} from '../../../kube/api/core/v1.gen.ts';
import { visitReferences } from '../../../kube/api/helpers/pod-references.ts';
import { isMirror } from '../../../kube/api/machinery/annotations.ts';
import { errors } from '../../../kube/api/machinery/errors.ts';
import type { Mutable } from '../../../kube/api/machinery/resource.ts';
import { deepFreeze } from '../../../kube/schema/json/freeze.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { baselineMinor } from '../../../lib/kubernetes-version.ts';
import {
  type AdmissionReaders,
  admissionForbidden,
  isTrue,
  mutableOf,
  objectOf,
  oldObjectOf,
} from '../admission/readers.ts';
import type { AdmissionPlugin, AdmissionRequest } from '../interfaces/admission.ts';
import { ENFORCE_MOUNTABLE_SECRETS } from '../strategies/core/config.ts';

const mountPath = '/var/run/secrets/kubernetes.io/serviceaccount';
/** The token subresource recognises injected tokens by this exact lifetime. */
const podTokenSeconds = 3607;

export interface ServiceAccountPluginOptions {
  /** Generates the suffix of "kube-api-access-". */
  readonly suffix: () => string;
}

/**
 * Defaults a pod's service account and mounts its token, unless automountServiceAccountToken is false.
 * https://kubernetes.io/docs/reference/access-authn-authz/admission-controllers/#serviceaccount
 */
export function serviceAccount(
  readers: Pick<AdmissionReaders, 'serviceAccount' | 'fresh'>,
  options: ServiceAccountPluginOptions,
  minor = baselineMinor,
): AdmissionPlugin {
  // Frozen, because all pods share it.
  const projected = deepFreeze({ sources: tokenSources(), defaultMode: 0o644 });
  return {
    name: 'ServiceAccount',
    handles: (operation, group, resource, subresource) =>
      group === '' &&
      resource === 'pods' &&
      ((operation === 'CREATE' && subresource === '') ||
        (operation === 'UPDATE' && subresource === 'ephemeralcontainers')),

    admit(request) {
      if (request.operation !== 'CREATE') return;
      const pod = mutableOf<Pod>(request);
      if (isMirror(pod)) {
        checkMirror(request);
        return;
      }
      const { spec } = pod;
      spec.serviceAccountName ||= 'default';
      // Keep the deprecated alias in sync.
      spec.serviceAccount = spec.serviceAccountName;
      const { namespace } = request.target;
      const name = spec.serviceAccountName;
      const account = readers.serviceAccount(namespace, name);
      if (account || !readers.fresh) return use(request, account);
      return readers.fresh.serviceAccount(namespace, name).then((found) => use(request, found));
    },

    validate(request) {
      const pod = objectOf<Pod>(request);
      if (request.operation === 'CREATE' && isMirror(pod)) {
        checkMirror(request);
        return;
      }
      const { serviceAccountName: name } = pod.spec;
      if (!name)
        throw admissionForbidden(
          request,
          `no service account specified for pod ${request.target.namespace}/${pod.metadata.name ?? ''}`,
        );
      const account = readers.serviceAccount(request.target.namespace, name);
      if (account || !readers.fresh) return check(request, account);
      return readers.fresh.serviceAccount(request.target.namespace, name).then((found) => check(request, found));
    },
  };

  function check(request: AdmissionRequest, account: ServiceAccount | undefined): void {
    const pod = objectOf<Pod>(request);
    if (!account) throw lookupError(request, pod.spec.serviceAccountName ?? '');
    if (!isTrue(account.metadata.annotations?.[ENFORCE_MOUNTABLE_SECRETS])) return;
    const old = request.operation === 'UPDATE' ? oldObjectOf<Pod>(request) : undefined;
    const why =
      (minor >= 38 ? limitAllSecrets : limitSecrets)(account, pod, old) ??
      (old ? undefined : limitPullSecrets(account, pod));
    if (why) throw admissionForbidden(request, why);
  }

  function use(request: AdmissionRequest, account: ServiceAccount | undefined): void {
    const pod = mutableOf<Pod>(request);
    const { spec } = pod;
    if (!account) throw lookupError(request, spec.serviceAccountName ?? '');
    if (spec.automountServiceAccountToken ?? account.automountServiceAccountToken ?? true)
      mountToken(pod, options, projected);
    if (!spec.imagePullSecrets?.length && account.imagePullSecrets?.length)
      spec.imagePullSecrets = account.imagePullSecrets.map((ref) => ({ ...ref }));
    check(request, account);
  }

  function lookupError(request: AdmissionRequest, name: string) {
    const missing = errors.notFound({ group: '', resource: 'serviceaccount' }, name).message;
    return admissionForbidden(
      request,
      `error looking up service account ${request.target.namespace}/${name}: ${missing}`,
    );
  }
}

function checkMirror(request: AdmissionRequest): void {
  const why = mirrorPodProblem(objectOf<Pod>(request));
  if (why) throw admissionForbidden(request, why);
}

function mirrorPodProblem(pod: Pod): string | undefined {
  const { spec } = pod;
  if (spec.serviceAccountName) return 'a mirror pod may not reference service accounts';
  let usesSecret = false;
  visitReferences(pod, (resource, name) => {
    if (resource === 'secrets' && name) usesSecret = true;
  });
  if (usesSecret) return 'a mirror pod may not reference secrets';
  const tokens = spec.volumes?.some((volume) => volume.projected?.sources?.some((s) => s.serviceAccountToken));
  return tokens ? 'a mirror pod may not use ServiceAccountToken volume projections' : undefined;
}

type Reader = Pick<Container, 'name' | 'env' | 'envFrom'>;

/** Reports an env or envFrom reference to a Secret that the account does not list. */
function limitEnvironment(what: string, containers: readonly Reader[], account: ServiceAccount): string | undefined {
  const mountable = new Set(account.secrets?.map((ref) => ref.name));
  const refused = (where: string, secret: string) =>
    `${where} referencing secret.secretName="${secret}" is not allowed because service account ${account.metadata.name} does not reference that secret`;
  for (const container of containers) {
    for (const { name, valueFrom } of container.env ?? []) {
      const secret = valueFrom?.secretKeyRef && (valueFrom.secretKeyRef.name ?? '');
      if (secret !== undefined && !mountable.has(secret))
        return refused(`${what} ${container.name} with envVar ${name}`, secret);
    }
    for (const { secretRef } of container.envFrom ?? []) {
      const secret = secretRef && (secretRef.name ?? '');
      if (secret !== undefined && !mountable.has(secret))
        return refused(`${what} ${container.name} with envFrom`, secret);
    }
  }
  return undefined;
}

/** From 1.38, every reference counts, such as that of a projected volume, except those that the stored pod has. */
function limitAllSecrets(account: ServiceAccount, pod: Pod, old: Pod | undefined): string | undefined {
  const allowed = new Set([...(account.secrets ?? []).map((ref) => ref.name), ...(old ? secretsOf(old) : [])]);
  const refused = [...secretsOf(pod)].filter((name) => !allowed.has(name)).sort();
  return refused.length === 0
    ? undefined
    : `pod references secrets [${refused.map(quote).join(' ')}] which are not allowed because service account ${account.metadata.name} does not reference them`;
}

function secretsOf(pod: Pod): ReadonlySet<string> {
  const names = new Set<string>();
  visitReferences({ ...pod, spec: { ...pod.spec, imagePullSecrets: [] } }, (resource, name) => {
    if (resource === 'secrets' && name) names.add(name);
  });
  return names;
}

function limitSecrets(account: ServiceAccount, { spec }: Pod, old: Pod | undefined): string | undefined {
  if (old) return limitEnvironment('ephemeral container', spec.ephemeralContainers ?? [], account);
  const mountable = new Set(account.secrets?.map((ref) => ref.name));
  for (const { secret } of spec.volumes ?? []) {
    if (secret && !mountable.has(secret.secretName ?? ''))
      return `volume with secret.secretName="${secret.secretName ?? ''}" is not allowed because service account ${account.metadata.name} does not reference that secret`;
  }
  return (
    limitEnvironment('init container', spec.initContainers ?? [], account) ??
    limitEnvironment('container', spec.containers, account)
  );
}

function limitPullSecrets(account: ServiceAccount, { spec }: Pod): string | undefined {
  const pull = new Set(account.imagePullSecrets?.map((ref) => ref.name));
  const index = (spec.imagePullSecrets ?? []).findIndex((ref) => !pull.has(ref.name));
  if (index < 0) return undefined;
  return `imagePullSecrets[${index}].name="${spec.imagePullSecrets?.[index]?.name}" is not allowed because service account ${account.metadata.name} does not reference that imagePullSecret`;
}

function mountToken(
  { spec }: Mutable<Pod>,
  options: ServiceAccountPluginOptions,
  projected: Mutable<ProjectedVolumeSource>,
): void {
  const volumes = spec.volumes ?? [];
  const existing = volumes.find((volume) => volume.name.startsWith('kube-api-access-'));
  const name = existing?.name ?? `kube-api-access-${options.suffix()}`;
  let needed = false;
  const mount = (container: Mutable<Container>) => {
    if (container.volumeMounts?.some((m) => m.mountPath === mountPath)) return;
    container.volumeMounts = [...(container.volumeMounts ?? []), { name, readOnly: true, mountPath }];
    needed = true;
  };
  for (const container of spec.initContainers ?? []) mount(container);
  for (const container of spec.containers) mount(container);
  if (existing || !needed) return;
  spec.volumes = [...volumes, { name, projected }];
}

function tokenSources(): Mutable<VolumeProjection>[] {
  return [
    { serviceAccountToken: { expirationSeconds: podTokenSeconds, path: 'token' } },
    { configMap: { name: 'kube-root-ca.crt', items: [{ key: 'ca.crt', path: 'ca.crt' }] } },
    {
      downwardAPI: {
        items: [{ path: 'namespace', fieldRef: { apiVersion: 'v1', fieldPath: 'metadata.namespace' } }],
      },
    },
  ];
}

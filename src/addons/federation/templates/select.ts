import { labelSelector } from '../../../api/labels.ts';
import { controllerOf } from '../../../api/owner-references.ts';
import { type KubeObject, parseApiVersion } from '../../../api/resource.ts';
import { FIELD_MANAGER, GROUP, kindKey, MOVE_VOLUMES_ANNOTATION, POLICY_GROUP } from '../api/names.ts';
import type { Claim } from '../api/placement.ts';
import type { OverridePolicy, PropagationPolicy, ResourceSelector } from '../api/policies.ts';
import { valueAt } from './json-path.ts';

export const selectedKind = ({ apiVersion, kind }: ResourceSelector): string =>
  kindKey({ group: parseApiVersion(apiVersion)?.group ?? '', kind });

/** Kinds that describe the hub itself. */
const localKinds = new Set([
  '/Node',
  '/Event',
  'events.k8s.io/Event',
  'multicluster.x-k8s.io/ClusterProfile',
  'multicluster.x-k8s.io/ServiceImport',
]);
export const isLocalKind = (kind: string): boolean =>
  localKinds.has(kind) || kind.startsWith(`${GROUP}/`) || kind.startsWith(`${POLICY_GROUP}/`);

/** Credentials of the hub, and Helm's record of a release on the hub. */
const localSecretTypes = new Set<unknown>([
  'kubernetes.io/service-account-token',
  'bootstrap.kubernetes.io/token',
  'helm.sh/release.v1',
  `${GROUP}/member`,
]);

/** Objects that are never propagated: the hub's own, and those that every cluster makes for itself. */
export function isLocal(kind: string, object: KubeObject): boolean {
  const { namespace, name } = object.metadata;
  if (kind === '/Secret') return localSecretTypes.has(valueAt(object, 'type'));
  // The hub's record of a Deployment's revision, which has no owner after a deletion with --cascade=orphan.
  if (kind === 'apps/ReplicaSet')
    return Boolean(
      object.metadata.managedFields?.some(
        ({ manager, fieldsV1 }) => manager === FIELD_MANAGER && valueAt(fieldsV1, 'f:spec'),
      ),
    );
  if (kind === '/Service') return namespace === 'default' && name === 'kubernetes';
  return (kind === '/ConfigMap' && name === 'kube-root-ca.crt') || (kind === '/ServiceAccount' && name === 'default');
}

/** 0 for no match; higher for a more specific selector. A namespaced policy never reaches outside its namespace. */
function specificity(
  policy: KubeObject,
  selectors: readonly ResourceSelector[],
  kind: string,
  { metadata }: KubeObject,
): number {
  if (policy.metadata.namespace && policy.metadata.namespace !== metadata.namespace) return 0;
  const ranks = selectors.map((selector) => {
    if (selectedKind(selector) !== kind || (selector.namespace && selector.namespace !== metadata.namespace)) return 0;
    if (selector.name) return selector.name === metadata.name ? 3 : 0;
    if (!selector.labelSelector) return 1;
    return labelSelector(selector.labelSelector).matches(metadata.labels) ? 2 : 0;
  });
  return Math.max(0, ...ranks);
}

const policyName = ({ kind, metadata }: KubeObject) => `${kind}/${metadata.name}`;
const isNamespaced = ({ metadata }: KubeObject) => Number(Boolean(metadata.namespace));

/**
 * The claim of the policy that selects the object. The `current` policy keeps it unless another has a higher priority
 * and `preemption: Always`. Objects that a controller owns are not selected, because the member makes its own.
 */
export function claimOf(
  policies: readonly PropagationPolicy[],
  kind: string,
  object: KubeObject,
  current?: string,
): Claim | undefined {
  if (controllerOf(object)) return undefined;
  const matches = policies
    .map((policy) => ({
      policy,
      priority: policy.spec.priority ?? 0,
      rank: specificity(policy, policy.spec.resourceSelectors, kind, object),
    }))
    .filter(({ rank }) => rank > 0)
    .sort(
      (a, b) =>
        isNamespaced(b.policy) - isNamespaced(a.policy) ||
        b.priority - a.priority ||
        b.rank - a.rank ||
        (a.policy.metadata.name < b.policy.metadata.name ? -1 : 1),
    );
  const holder = matches.find(({ policy }) => policyName(policy) === current);
  const winner = holder
    ? (matches.find(({ policy, priority }) => policy.spec.preemption === 'Always' && priority > holder.priority) ??
      holder)
    : matches[0];
  if (!winner) return undefined;
  const { spec, metadata } = winner.policy;
  return {
    policy: policyName(winner.policy),
    rules: spec.placement ?? {},
    propagateDeps: spec.propagateDeps ?? true,
    preserve: spec.preserveResourcesOnDeletion ?? false,
    moveVolumes: metadata.annotations?.[MOVE_VOLUMES_ANNOTATION] === 'true',
  };
}

/** The override policies for an object, in the order in which they apply: cluster-wide first, the most specific last. */
export function overridesOf(
  policies: readonly OverridePolicy[],
  kind: string,
  object: KubeObject,
): readonly OverridePolicy[] {
  const rankOf = (policy: OverridePolicy) => {
    const { namespace } = policy.metadata;
    if (policy.spec.resourceSelectors?.length) return specificity(policy, policy.spec.resourceSelectors, kind, object);
    return !namespace || namespace === object.metadata.namespace ? 0.5 : 0;
  };
  return policies
    .map((policy) => ({ policy, rank: rankOf(policy) }))
    .filter(({ rank }) => rank > 0)
    .sort(
      (a, b) =>
        isNamespaced(a.policy) - isNamespaced(b.policy) ||
        a.rank - b.rank ||
        (a.policy.metadata.name < b.policy.metadata.name ? -1 : 1),
    )
    .map(({ policy }) => policy);
}

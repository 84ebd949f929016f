import { hash } from 'node:crypto';
import type { Labels } from '../../../api/labels.ts';
import { describeViolations, violations } from '../../../api/pod-security/levels.ts';
import { describe, type Policy, policyOf } from '../../../api/pod-security/policy.ts';
import type { KubeObject } from '../../../api/resource.ts';
import type { JsonObject } from '../../../schema/json.ts';
import { getOrCreate } from '../../../utils/get-or-create.ts';
import { messageOf } from '../../../utils/message-of.ts';
import {
  HUB_LABEL,
  PRESERVE_ANNOTATION,
  TEMPLATE_ANNOTATION,
  TEMPLATE_GENERATION_ANNOTATION,
  TEMPLATE_UID_ANNOTATION,
} from '../api/names.ts';
import type { OverridePolicy } from '../api/policies.ts';
import { affinityMismatch, type Cluster } from '../scheduling/eligibility.ts';
import { objectAt, valueAt } from './json-path.ts';
import { override } from './overrides.ts';
import { portable } from './portable.ts';
import { isFinished, podTemplateOf, runsOnce } from './workload.ts';

/** What one member should have. */
export interface Target {
  readonly manifest: JsonObject;
  /** The Pod Security level of the template's namespace. Absent without a template: the namespace then exists already. */
  readonly podSecurity?: Policy['enforce'];
  /** For an object whose status the hub maintains. */
  readonly status?: JsonObject;
  /** Changes with any of the above. */
  readonly hash: string;
  /** A Job or Pod that has run: a missing copy is not created again. */
  readonly finished: boolean;
  /** The hub's own object, which is deleted and created again when its UID annotation changes. */
  readonly recreate?: boolean;
  /** See `Assignment`. */
  readonly scaledFrom?: number;
}

export type Rendered = Target | { readonly problem: string };

export interface RenderOptions {
  readonly hubId: string;
  readonly key: string;
  readonly kind: string;
  readonly template: KubeObject;
  readonly namespaceLabels: Labels | undefined;
  readonly overrides: readonly OverridePolicy[];
  readonly preserve: boolean;
}

/** A privileged pod is root on a member's node, so a namespace gets that right only by an explicit label. */
const baseline = { level: 'baseline', version: 'latest' } as const;
const podSecurityDefaults: Policy = { enforce: baseline, audit: baseline, warn: baseline };

/** The hub checked these kinds for privilege escalation, or they limit the namespace's users. */
const isGuarded = (kind: string) =>
  kind.startsWith('rbac.authorization.k8s.io/') || kind === '/ResourceQuota' || kind === '/LimitRange';

/** Returns a function that renders the template for a cluster. Clusters with equal results share one. */
export function renderer(options: RenderOptions): (cluster: Cluster, replicas: number | undefined) => Rendered {
  const { hubId, key, kind, template, preserve } = options;
  const base = portable(kind, template);
  const podSecurity = policyOf(options.namespaceLabels, podSecurityDefaults).policy.enforce;
  const rules = options.overrides.flatMap((policy) =>
    (policy.spec.overrideRules ?? []).map((rule) => ({ policy, ...rule })),
  );
  const finished = runsOnce(kind) && isFinished(template);
  const results = new Map<string, Rendered>();

  function render(matching: typeof rules, replicas: number | undefined): Rendered {
    let manifest = replicas === undefined ? base : { ...base, spec: { ...objectAt(base, 'spec'), replicas } };
    for (const { policy, overriders } of matching) {
      const source = `${policy.kind} ${policy.metadata.name}`;
      if (policy.metadata.namespace && isGuarded(kind)) {
        // A policy for everything in the namespace is not aimed at these kinds.
        if (!policy.spec.resourceSelectors?.length) continue;
        return { problem: `${source} may not change a ${template.kind}; use a ClusterOverridePolicy` };
      }
      try {
        manifest = override(kind, manifest, overriders);
      } catch (error) {
        return { problem: `${source}: ${messageOf(error)}` };
      }
      const fixed = [['apiVersion'], ['kind'], ['metadata', 'name'], ['metadata', 'namespace']];
      const changed = fixed.find((path) => valueAt(manifest, ...path) !== valueAt(base, ...path));
      if (changed) return { problem: `${source} may not change ${changed.join('.')}` };
    }
    const problem = podSecurityProblem(manifest);
    if (problem) return { problem };
    const { name, namespace } = template.metadata;
    const labels = { ...objectAt(manifest, 'metadata', 'labels'), [HUB_LABEL]: hubId };
    const annotations = {
      ...objectAt(manifest, 'metadata', 'annotations'),
      [TEMPLATE_ANNOTATION]: key,
      [TEMPLATE_UID_ANNOTATION]: template.metadata.uid,
      ...(kind === 'apps/StatefulSet' && { [TEMPLATE_GENERATION_ANNOTATION]: String(template.metadata.generation) }),
      ...(preserve && { [PRESERVE_ANNOTATION]: 'true' }),
    };
    const result = { ...manifest, metadata: { name, namespace, labels, annotations } };
    return {
      manifest: result,
      podSecurity,
      finished,
      hash: hash('sha256', JSON.stringify([result, podSecurity]), 'base64'),
    };
  }

  function podSecurityProblem(manifest: JsonObject): string | undefined {
    try {
      const pod = podTemplateOf(kind, manifest);
      const broken = pod ? violations(podSecurity, pod.spec, pod.metadata?.annotations) : [];
      if (broken.length === 0) return undefined;
      const remedy = `an administrator can label the hub's namespace with pod-security.kubernetes.io/enforce=privileged`;
      return `violates PodSecurity "${describe(podSecurity)}": ${describeViolations(broken)}; ${remedy}`;
    } catch {
      return 'the overrides make the pod template invalid';
    }
  }

  return (cluster, replicas) => {
    const matches = rules.map(({ targetCluster }) => !affinityMismatch(targetCluster, cluster));
    return getOrCreate(results, `${replicas} ${matches}`, () =>
      render(
        rules.filter((_, i) => matches[i]),
        replicas,
      ),
    );
  };
}

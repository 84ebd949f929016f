import type { Container, LimitRange, PodSpec } from '../../../kube/api/core/v1.gen.ts';
import { compileRequirement } from '../../../kube/api/helpers/node-affinity.ts';
import { containerTotals, podTotals, type ResourceList } from '../../../kube/api/helpers/pod-resources.ts';
import { tolerated } from '../../../kube/api/helpers/tolerations.ts';
import type { RuntimeClass } from '../../../kube/api/node/v1.gen.ts';
import { memoized } from '../../../lib/collections/lookup.ts';
import type { Amounts } from '../admission/types.ts';
import type { ResourceFlavor } from '../api/resources.ts';
import { amountOf } from './amounts.ts';

/** The quantities of a Workload's template may be numbers. */
const asText = (list: ResourceList | undefined): ResourceList =>
  Object.fromEntries(Object.entries(list ?? {}).map(([name, quantity]) => [name, String(quantity)]));

/** Summing a pod's requests costs time proportional to containers times resource names. */
const MAX_CONTAINERS_TIMES_RESOURCES = 10_000;

export function isTooLarge({ containers, initContainers = [] }: PodSpec): boolean {
  const all = [...containers, ...initContainers];
  const names = new Set(all.flatMap(({ resources }) => Object.keys({ ...resources?.limits, ...resources?.requests })));
  return all.length * Math.max(1, names.size) > MAX_CONTAINERS_TIMES_RESOURCES;
}

/** A template with the requests and limits that the API server will give its pods. */
export function withDefaultResources(spec: PodSpec, limitRanges: readonly LimitRange[]): PodSpec {
  if (isTooLarge(spec))
    throw new Error(`its containers times its resource names exceed ${MAX_CONTAINERS_TIMES_RESOURCES}`);
  // The first LimitRange to give a default wins.
  const items = limitRanges
    .toReversed()
    .flatMap((range) => range.spec.limits ?? [])
    .filter(({ type }) => type === 'Container');
  const defaults = (field: 'default' | 'defaultRequest') =>
    Object.fromEntries(items.flatMap((item) => Object.entries(item[field] ?? {})));
  const [defaultRequests, defaultLimits] = [defaults('defaultRequest'), defaults('default')];
  const withDefaults = ({ resources, ...container }: Container): Container => ({
    ...container,
    resources: {
      requests: asText({ ...defaultRequests, ...resources?.limits, ...resources?.requests }),
      limits: asText({ ...defaultLimits, ...resources?.limits }),
    },
  });
  const defaulted = {
    ...spec,
    containers: spec.containers.map(withDefaults),
    initContainers: spec.initContainers?.map(withDefaults),
  };
  if (!spec.resources) return defaulted;
  const { limits, requests } = spec.resources;
  const whole = asText({ ...limits, ...(limits && containerTotals(defaulted, 'requests')), ...requests });
  return { ...defaulted, resources: { requests: whole, limits: asText(limits) } };
}

/** What a pod of a template will request once the API server has applied its defaults. Leaves out zeros. */
export function requestsOf(
  spec: PodSpec,
  limitRanges: readonly LimitRange[],
  runtimeClass: RuntimeClass | undefined,
): Amounts {
  const overhead = asText(spec.overhead ?? runtimeClass?.overhead?.podFixed);
  return Object.fromEntries(
    Object.entries(podTotals({ ...withDefaultResources(spec, limitRanges), overhead }, 'requests'))
      .map(([resource, quantity]) => [resource, amountOf(resource, quantity)] as const)
      .filter(([, amount]) => amount > 0),
  );
}

/** A pod's lists may be long, and are compared with every flavor. So each is indexed by key, once. */
const tolerationsByKey = memoized((pod: PodSpec) => Map.groupBy(pod.tolerations ?? [], ({ key }) => key || ''));
const termsOf = memoized(({ affinity }: PodSpec) =>
  affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms.map(
    ({ matchExpressions = [] }) => matchExpressions.map((test) => ({ key: test.key, test: compileRequirement(test) })),
  ),
);

/** Why pods cannot run on a flavor's nodes, to follow "flavor NAME". Only the flavor's own labels are compared. */
export function flavorMismatch(pod: PodSpec, { spec = {} }: ResourceFlavor): string | undefined {
  const own = tolerationsByKey(pod);
  const taint = spec.nodeTaints?.find(
    (one) =>
      one.effect !== 'PreferNoSchedule' &&
      ![spec.tolerations, own.get(one.key), own.get('')].some((tolerations) => tolerated(one, tolerations)),
  );
  if (taint) return `has the untolerated taint ${taint.key}`;
  const labels = new Map(Object.entries(spec.nodeLabels ?? {}));
  if (labels.size === 0) return undefined;
  const { nodeSelector = {} } = pod;
  if ([...labels].some(([key, value]) => Object.hasOwn(nodeSelector, key) && nodeSelector[key] !== value))
    return 'does not match the node selector';
  const matches = termsOf(pod)?.some((term) =>
    term.every(({ key, test }) => !labels.has(key) || test(labels.get(key))),
  );
  return matches === false ? 'does not match the node affinity' : undefined;
}

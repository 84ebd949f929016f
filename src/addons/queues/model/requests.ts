import type { Container, LimitRange, PodSpec } from '../../../api/core/v1.gen.ts';
import type { RuntimeClass } from '../../../api/node/v1.gen.ts';
import { compileRequirement } from '../../../api/node-affinity.ts';
import { containerTotals, podTotals, type ResourceList } from '../../../api/pod-resources.ts';
import { untolerated } from '../../../api/tolerations.ts';
import type { Amounts } from '../admission/types.ts';
import type { ResourceFlavor } from '../api/resources.ts';
import { amountOf } from './amounts.ts';

/** The quantities of a Workload's template may be numbers. */
const asText = (list: ResourceList | undefined): ResourceList =>
  Object.fromEntries(Object.entries(list ?? {}).map(([name, quantity]) => [name, String(quantity)]));

/** Adding up a pod takes time for each container and resource name. */
const MAX_CONTAINERS_TIMES_RESOURCES = 10_000;

export function isTooLarge({ containers, initContainers = [] }: PodSpec): boolean {
  const all = [...containers, ...initContainers];
  const names = new Set(all.flatMap(({ resources }) => Object.keys({ ...resources?.limits, ...resources?.requests })));
  return all.length * Math.max(1, names.size) > MAX_CONTAINERS_TIMES_RESOURCES;
}

/** What `count` pods of a template will request once the API server has applied its defaults. Leaves out zeros. */
export function requestsOf(
  spec: PodSpec,
  count: number,
  limitRanges: readonly LimitRange[],
  runtimeClass: RuntimeClass | undefined,
): Amounts {
  if (isTooLarge(spec))
    throw new Error(`its containers times its resource names exceed ${MAX_CONTAINERS_TIMES_RESOURCES}`);
  // The first LimitRange to give a default wins.
  const defaults = Object.fromEntries(
    limitRanges
      .toReversed()
      .flatMap((range) => range.spec.limits ?? [])
      .flatMap(({ type, defaultRequest = {} }) => (type === 'Container' ? Object.entries(defaultRequest) : [])),
  );
  const withDefaults = (container: Container): Container => ({
    ...container,
    resources: { requests: asText({ ...defaults, ...container.resources?.limits, ...container.resources?.requests }) },
  });
  const defaulted = {
    containers: spec.containers.map(withDefaults),
    initContainers: spec.initContainers?.map(withDefaults),
    overhead: asText(spec.overhead ?? runtimeClass?.overhead?.podFixed),
  };
  const { limits, requests } = spec.resources ?? {};
  const whole = asText({ ...limits, ...(limits && containerTotals(defaulted, 'requests')), ...requests });
  return Object.fromEntries(
    Object.entries(podTotals({ ...defaulted, resources: { requests: whole } }, 'requests'))
      .map(([resource, quantity]) => [resource, count * amountOf(resource, quantity)] as const)
      .filter(([, amount]) => amount > 0),
  );
}

/** Why pods cannot run on a flavor's nodes, to follow "flavor NAME". Only the flavor's own labels are compared. */
export function flavorMismatch(pod: PodSpec, { spec = {} }: ResourceFlavor): string | undefined {
  const tolerations = [...(pod.tolerations ?? []), ...(spec.tolerations ?? [])];
  const taint = untolerated(spec.nodeTaints, tolerations, ['NoSchedule', 'NoExecute']);
  if (taint) return `has the untolerated taint ${taint.key}`;
  const labels = new Map(Object.entries(spec.nodeLabels ?? {}));
  if (labels.size === 0) return undefined;
  if (Object.entries(pod.nodeSelector ?? {}).some(([key, value]) => (labels.get(key) ?? value) !== value))
    return 'does not match the node selector';
  const terms = pod.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  const matches = terms?.some(({ matchExpressions = [] }) =>
    matchExpressions.every((test) => !labels.has(test.key) || compileRequirement(test)(labels.get(test.key))),
  );
  return matches === false ? 'does not match the node affinity' : undefined;
}

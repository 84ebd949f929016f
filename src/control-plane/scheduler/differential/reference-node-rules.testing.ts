/** A naive implementation of the documented per-node rules. It caches nothing and shares no code with the plugins. */
import type {
  Container,
  Node,
  NodeAffinity,
  NodeSelectorRequirement,
  NodeSelectorTerm,
  Pod,
  Taint,
} from '../../../kube/api/core/v1.gen.ts';
import { quantityNumber } from '../../../kube/schema/scalars/quantity.ts';
import type { ScoringStrategy } from '../plugins/resource-scoring.ts';
import { GPU } from './random-details.testing.ts';

const MiB = 2 ** 20;
const sum = (numbers: readonly number[]) => numbers.reduce((a, b) => a + b, 0);
const amount = (name: string, text = '0') => Math.round(quantityNumber(text) * (name === 'cpu' ? 1000 : 1));
const allocatable = (node: Node, name: string) => amount(name, node.status.allocatable?.[name]);
const isSidecar = ({ restartPolicy }: Container) => restartPolicy === 'Always';
const allContainers = ({ spec }: Pod) => [...(spec.initContainers ?? []), ...spec.containers];
const running = ({ spec }: Pod) => [...(spec.initContainers ?? []).filter(isSidecar), ...spec.containers];

/**
 * The pod's peak request. `otherwise` is the default for a container without a request, unless the pod is placed
 * and has pod-level requests.
 */
function request(pod: Pod, name: string, otherwise?: string, isPlaced = true): number {
  const { initContainers = [], resources, overhead } = pod.spec;
  const isAsked = [overhead, ...allContainers(pod).map((one) => one.resources?.requests)].some((list) => list?.[name]);
  if (otherwise && isPlaced && resources && isAsked) return request(pod, name);
  const stages = [
    running(pod),
    ...initContainers.map((one, i) => [...initContainers.slice(0, i).filter(isSidecar), one]),
  ];
  const peak = Math.max(
    ...stages.map((stage) => sum(stage.map((one) => amount(name, one.resources?.requests?.[name] ?? otherwise)))),
  );
  const whole = resources?.requests?.[name];
  return (whole === undefined ? peak : amount(name, whole)) + amount(name, overhead?.[name]);
}

const requested = (pods: readonly Pod[], name: string) => sum(pods.map((pod) => request(pod, name)));

export const fits = (pod: Pod, node: Node, there: readonly Pod[]): boolean =>
  there.length < allocatable(node, 'pods') &&
  ['cpu', 'memory', 'ephemeral-storage', GPU].every(
    (name) => request(pod, name) === 0 || requested([...there, pod], name) <= allocatable(node, name),
  );

export function hasPorts(pod: Pod, there: readonly Pod[]): boolean {
  const portsOf = (one: Pod) => running(one).flatMap(({ ports = [] }) => ports);
  return !portsOf(pod).some(({ hostIP: a = '0.0.0.0', ...wanted }) =>
    there
      .flatMap(portsOf)
      .some(
        ({ hostIP: b = '0.0.0.0', hostPort, protocol }) =>
          hostPort === wanted.hostPort && protocol === wanted.protocol && (a === b || [a, b].includes('0.0.0.0')),
      ),
  );
}

export const tolerates = ({ spec: { tolerations = [] } }: Pod, taint: Taint): boolean =>
  tolerations.some(
    ({ key = taint.key, effect = taint.effect, operator, value }) =>
      key === taint.key && effect === taint.effect && (operator === 'Exists' || value === taint.value),
  );

/** The number of untolerated hard taints, or PreferNoSchedule ones. */
export const untolerated = (pod: Pod, { spec: { taints = [] } }: Node, which: 'hard' | 'soft'): number =>
  taints.filter((taint) => (taint.effect === 'PreferNoSchedule') === (which === 'soft') && !tolerates(pod, taint))
    .length;

export const hasFeatures = (pod: Pod, { status }: Node): boolean =>
  !JSON.stringify(pod.spec).includes('RestartAllContainers') ||
  (status.declaredFeatures ?? []).includes('RestartAllContainersOnContainerExits');

function matches({ matchExpressions = [], matchFields = [] }: NodeSelectorTerm, { metadata }: Node): boolean {
  const holds = ({ operator, values = [] }: NodeSelectorRequirement, value: string | undefined) =>
    ({
      In: values.some((one) => one === value),
      NotIn: values.every((one) => one !== value),
      Exists: value !== undefined,
      DoesNotExist: value === undefined,
      Gt: Number(value) > Number(values[0]),
      Lt: Number(value) < Number(values[0]),
    })[operator];
  return (
    matchExpressions.length + matchFields.length > 0 &&
    matchExpressions.every((one) => holds(one, metadata.labels?.[one.key])) &&
    matchFields.every((one) => holds(one, metadata.name))
  );
}

export const isSelected = ({ spec }: Pod, node: Node, added?: NodeAffinity): boolean =>
  Object.entries(spec.nodeSelector ?? {}).every(([key, value]) => node.metadata.labels?.[key] === value) &&
  [added, spec.affinity?.nodeAffinity].every(
    (one) =>
      one?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms.some((term) => matches(term, node)) ??
      true,
  );

export const preference = ({ spec }: Pod, node: Node, added?: NodeAffinity): number =>
  sum(
    [added, spec.affinity?.nodeAffinity]
      .flatMap((one) => one?.preferredDuringSchedulingIgnoredDuringExecution ?? [])
      .map((one) => (matches(one.preference, node) ? one.weight : 0)),
  );

/** A resource is scored if the node has it, and an extended one only if the pod requests it. */
const counts = (pod: Pod, node: Node, name: string) =>
  allocatable(node, name) > 0 && (name !== GPU || request(pod, name) > 0);

export function fitScore(
  pod: Pod,
  node: Node,
  there: readonly Pod[],
  { type, resources, shape = [] }: ScoringStrategy,
): number {
  const isRatio = type === 'RequestedToCapacityRatio';
  const scores = resources
    .filter(({ name }) => counts(pod, node, name))
    .map(({ name, weight }) => {
      const all = allocatable(node, name);
      const otherwise = { cpu: '100m', memory: '200Mi' }[name];
      const used = Math.min(all, sum([...there, pod].map((one) => request(one, name, otherwise, one !== pod))));
      const percent = Math.floor((100 * (type === 'LeastAllocated' ? all - used : used)) / all);
      if (!isRatio) return { weight, score: percent };
      const from = shape.findLast(({ utilization }) => utilization < percent);
      const to = shape.find(({ utilization }) => utilization >= percent);
      const rise =
        from && to
          ? (10 * (to.score - from.score) * (percent - from.utilization)) / (to.utilization - from.utilization)
          : 0;
      const score = 10 * ((from ?? to)?.score ?? 0) + Math.trunc(rise);
      return { weight: score === 0 ? 0 : weight, score };
    });
  const average = sum(scores.map(({ weight, score }) => weight * score)) / sum(scores.map(({ weight }) => weight)) || 0;
  return isRatio ? Math.round(average) : Math.floor(average);
}

export function balanceScore(pod: Pod, node: Node, there: readonly Pod[], resources: readonly string[]): number {
  if (resources.every((name) => request(pod, name) === 0)) return 0;
  const balance = (pods: readonly Pod[]) => {
    const shares = resources
      .filter((name) => counts(pod, node, name))
      .map((name) => Math.min(1, requested(pods, name) / allocatable(node, name)));
    const mean = sum(shares) / shares.length;
    const deviation =
      shares.length === 2
        ? (Math.max(...shares) - Math.min(...shares)) / 2
        : Math.sqrt(sum(shares.map((share) => (share - mean) ** 2)) / shares.length);
    return Math.floor((1 - deviation) * 100);
  };
  return 50 + Math.floor((50 + balance([...there, pod]) - balance(there)) / 2);
}

export function imageScore(pod: Pod, node: Node, all: readonly Node[]): number {
  const images = [
    ...allContainers(pod).map(({ image = '' }) => image),
    ...(pod.spec.volumes ?? []).flatMap(({ image }) => image?.reference ?? []),
  ];
  const sizeOn = ({ status }: Node, image: string) =>
    status.images?.find(({ names }) => names?.includes(image) || names?.includes(`${image}:latest`))?.sizeBytes ?? 0;
  const bytes = sum(
    images.map((image) =>
      Math.floor(sizeOn(node, image) * (all.filter((one) => sizeOn(one, image)).length / all.length)),
    ),
  );
  const [least, most] = [23 * MiB, 1000 * MiB * allContainers(pod).length];
  return Math.floor((100 * (Math.min(Math.max(bytes, least), most) - least)) / (most - least));
}

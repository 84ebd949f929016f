import { deployments, replicasets } from '../../api/apps/v1.gen.ts';
import { jobs } from '../../api/batch/v1.gen.ts';
import { type Node, nodes, persistentvolumeclaims, pods, services } from '../../api/core/v1.gen.ts';
import { isKind } from '../../api/machinery/object-ref.ts';
import type { KubeObject } from '../../api/machinery/resource.ts';
import { fieldOf, listAt } from '../../schema/json/fields.ts';
import { isJsonObject } from '../../schema/json/json.ts';
import { podProblem } from './pod-problem.ts';
import { afterGrace, type Layer, type Problem } from './problem.ts';

export interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason?: string;
  readonly message?: string;
  readonly lastTransitionTime?: string;
}

const isCondition = (value: unknown): value is Condition =>
  isJsonObject(value) &&
  typeof value.type === 'string' &&
  typeof value.status === 'string' &&
  [value.reason, value.message, value.lastTransitionTime].every((one) => typeof (one ?? '') === 'string');

/** The conditions of any kind. Gateway API routes have theirs per parent. */
export const conditionsOf = (object: KubeObject): Condition[] =>
  [fieldOf(object, 'status'), ...listAt(object, 'status', 'parents')]
    .flatMap((status) => listAt(status, 'conditions'))
    .filter(isCondition);

/** Whether a condition reports trouble. Most are good when True. */
export function isBadCondition({ type, status, reason }: Condition): boolean {
  if (/Pressure$|Unavailable$|Fail|Error|Degraded|Stalled|^DisruptionTarget$|^Conflicted$/.test(type)) {
    return status === 'True';
  }
  const wanted = /Ready|Available|Scheduled|Initialized|Progressing|Established|Accepted|Programmed|ResolvedRefs/;
  return wanted.test(type) && status !== 'True' && reason !== 'PodCompleted';
}

const fromCondition = (layer: Layer, { type, status, reason, message }: Condition, remedy?: string): Problem => ({
  layer,
  severity: 'error',
  reason: reason || type,
  cause: message || `${type} is ${status}.`,
  remedy,
});

/** The problem that an object's own status shows. */
export function objectProblem(object: KubeObject): Problem | undefined {
  if (isKind(object, pods)) return podProblem(object);
  if (isKind(object, nodes)) return nodeProblem(object);
  const after = afterGrace(object.metadata.creationTimestamp);
  if (isKind(object, persistentvolumeclaims)) {
    const { phase = 'Pending' } = object.status;
    if (phase === 'Bound') return undefined;
    const cause = `No volume of StorageClass ${object.spec.storageClassName || '(none)'} is bound to the claim.`;
    const remedy = 'Check its events. With WaitForFirstConsumer, a claim binds only when a pod uses it.';
    return {
      layer: 'resources',
      severity: phase === 'Lost' ? 'error' : 'warning',
      reason: phase,
      cause,
      remedy,
      after,
    };
  }
  if (isKind(object, services)) {
    if (object.spec.type !== 'LoadBalancer' || object.status.loadBalancer?.ingress?.length) return undefined;
    const cause = 'No load balancer has assigned an address.';
    return { layer: 'resources', severity: 'warning', reason: 'NoExternalAddress', cause, after };
  }
  const bad = conditionsOf(object).filter(isBadCondition);
  const find = (...types: string[]) => bad.find(({ type }) => types.includes(type));
  if (isKind(object, deployments) || isKind(object, replicasets)) {
    const failure = find('ReplicaFailure') ?? find('Progressing');
    const remedy = failure?.type === 'Progressing' ? 'Fix the new pods, or roll back.' : undefined;
    return failure && fromCondition('orchestration', failure, remedy);
  }
  const failure = isKind(object, jobs)
    ? find('Failed')
    : find('Ready', 'Available', 'Accepted', 'ResolvedRefs', 'Programmed');
  return failure && fromCondition('applications', failure);
}

function nodeProblem(node: Node): Problem | undefined {
  const bad = conditionsOf(node).filter(isBadCondition);
  const notReady = bad.find(({ type }) => type === 'Ready');
  if (notReady) {
    const remedy = 'Check that the machine and its kubelet are running, and reach the API server.';
    return { ...fromCondition('os', notReady, remedy), reason: 'NotReady' };
  }
  const [other] = bad;
  if (other) {
    const layer = /^(Memory|Disk)Pressure$/.test(other.type) ? 'hardware' : 'os';
    return { ...fromCondition(layer, other), reason: other.type };
  }
  if (!node.spec.unschedulable) return undefined;
  const [cause, remedy] = ['New pods are not scheduled on it.', 'Uncordon it after the maintenance.'];
  return { layer: 'orchestration', severity: 'warning', reason: 'Cordoned', cause, remedy };
}

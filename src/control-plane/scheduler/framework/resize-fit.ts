import { isResizeDeferred } from '../../../kube/api/helpers/deferred-resize.ts';
import { addTo, amountOf, noResources } from '../../../kube/api/helpers/resource-amounts.ts';
import type { NodeInfo } from '../cache/node-info.ts';
import type { PodInfo } from '../model/pod-info.ts';
import { heldRequests } from '../model/resized-pods.ts';
import type { Status } from './status.ts';

/**
 * Returns a filter that says why a pod's node lacks room for its deferred resize. As in the kubelet, other deferred
 * resizes count only with what they hold.
 */
export function resizeFit({ pod, priority, requests }: PodInfo, { pods }: NodeInfo) {
  const deferred = [...pods.values()].filter((other) => isResizeDeferred(other.pod.status));
  const held = new Map(deferred.map((other) => [other.pod.metadata.uid, heldRequests(other.pod)]));
  held.delete(pod.metadata.uid);
  return (node: NodeInfo): Status | undefined => {
    const used = noResources();
    for (const [uid, other] of node.pods) addTo(used, held.get(uid) ?? other.requests);
    for (const other of node.nominated.values()) if (other.priority >= priority) addTo(used, other.requests);
    const short = ['cpu', 'memory'].filter(
      (name) => amountOf(requests, name) > 0 && amountOf(used, name) > amountOf(node.allocatable, name),
    );
    if (short.length === 0) return undefined;
    const isHopeless = short.some((name) => amountOf(requests, name) > amountOf(node.allocatable, name));
    return {
      code: isHopeless ? 'UnschedulableAndUnresolvable' : 'Unschedulable',
      plugin: 'NodeResourcesFit',
      reasons: short.map((name) => `Insufficient ${name}`),
    };
  };
}

import type { Pod } from '../api/core/v1.gen.ts';
import type { Informer } from './informer.ts';

const INDEX = 'node';

/** Lets `podsOnNode` find the pods of a node. */
export function indexByNode(pods: Informer<Pod>): Informer<Pod> {
  return pods.addIndex(
    INDEX,
    (pod) => (pod.spec.nodeName ? [pod.spec.nodeName] : []),
    ({ spec }) => spec.nodeName,
  );
}

/** The informer must have gone through `indexByNode`. */
export function podsOnNode(pods: Informer<Pod>, node: string): Pod[] {
  return pods.store.byIndex(INDEX, node);
}

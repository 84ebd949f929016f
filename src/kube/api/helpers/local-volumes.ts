/** What Skiff's two kinds of volumes have in common: the data is on one node, and can be moved to another. */
import type { Node, NodeSelectorTerm, PersistentVolume } from '../core/v1.gen.ts';
import type { KubeObject } from '../machinery/resource.ts';
import { isLocalPathVolume, localPathNodeOf } from './local-path-orders.ts';
import { nodesNamedBy } from './node-affinity.ts';
import { sizedHandleOf } from './sized-volumes.ts';

/** While a volume or snapshot has this annotation, nothing new may use it. The value says why. */
export const HOLD_ANNOTATION = 'skiff.dev/volume-hold';
export const HOLD_FOR_RESTORE = 'being restored from a backup';
/** The node has the restored data, so a backup may take it from there. */
export const HOLD_FOR_REPLICAS = 'restored, and waiting for pods with old data in its namespace to stop';
/** Beside a restore's hold: what it waits for, and the remedy. */
export const WAIT_ANNOTATION = 'skiff.dev/volume-wait';
export const releaseAdvice = (volume: string): string =>
  `To use the data that its node has instead: kubectl annotate pv ${volume} ${HOLD_ANNOTATION}- ${WAIT_ANNOTATION}-`;
export const moveHold = (to: string): string => `being moved to node ${to}`;
/** Names the node that still has a copy from before a move. */
export const MOVED_FROM_ANNOTATION = 'skiff.dev/volume-moved-from';
/** Names the nodes, separated by commas, that may have a copy from a move that did not finish. */
export const COPIED_TO_ANNOTATION = 'skiff.dev/volume-copied-to';
/** On a claim that waits for a volume which does not exist: why a restore had no data for it. */
export const DATA_MISSING_ANNOTATION = 'skiff.dev/restore-data-missing';

export const holdOf = ({ metadata }: KubeObject): string | undefined => metadata.annotations?.[HOLD_ANNOTATION];
export const waitOf = ({ metadata }: KubeObject): string | undefined => metadata.annotations?.[WAIT_ANNOTATION];

/** The name of a volume's directory in DATA_DIR/volumes; undefined for the volumes of other provisioners. */
export const volumeDirectoryOf = (volume: PersistentVolume): string | undefined =>
  isLocalPathVolume(volume) ? volume.metadata.name : sizedHandleOf(volume);

/** The name of the node that has the data of one of Skiff's volumes. */
export function volumeNodeOf(volume: PersistentVolume): string | undefined {
  if (sizedHandleOf(volume) === undefined) return localPathNodeOf(volume);
  const required = volume.spec.nodeAffinity?.required;
  const [name, other] = (required && nodesNamedBy(required)) ?? [];
  return other === undefined ? name : undefined;
}

export const HOSTNAME_LABEL = 'kubernetes.io/hostname';

/** Selects a node by name. The label is added for kube-scheduler, which ignores matchFields in volumes. */
export function nodeTerm({ metadata: { name, labels } }: Node): NodeSelectorTerm {
  const byLabel = [{ key: HOSTNAME_LABEL, operator: 'In', values: [name] } as const];
  return {
    ...(labels?.[HOSTNAME_LABEL] === name && { matchExpressions: byLabel }),
    matchFields: [{ key: 'metadata.name', operator: 'In', values: [name] }],
  };
}

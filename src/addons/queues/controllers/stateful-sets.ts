import type { StatefulSet } from '../../../kube/api/apps/v1.gen.ts';
import { controllerOf } from '../../../kube/api/machinery/owner-references.ts';
import { SCALED_BY_ANNOTATION } from '../api/names.ts';
import { isGated } from '../api/sources.ts';
import type { GatedPods } from './gated-pods.ts';
import type { ScaledGroupReconciler } from './scaled-groups.ts';

export async function reconcileStatefulSet(
  gated: GatedPods,
  groups: ScaledGroupReconciler,
  key: string,
  set: StatefulSet | undefined,
): Promise<number | undefined> {
  if (!set || set.metadata.deletionTimestamp) return groups.reconcile(key, undefined);
  const { template, replicas = 1, updateStrategy } = set.spec;
  const { labels, annotations } = template.metadata ?? {};
  if (annotations?.[SCALED_BY_ANNOTATION]) return groups.reconcile(key, { object: set, size: replicas, labels });
  // It has left the queue, but its rollout waits for the gated pods. Below a partition they would come back as they are.
  if (!updateStrategy?.rollingUpdate?.partition) {
    const waiting = gated.membersOf(key).filter((pod) => isGated(pod) && controllerOf(pod)?.uid === set.metadata.uid);
    await gated.evict(waiting, 'Its StatefulSet has left the queue');
  }
  return groups.reconcile(key, undefined);
}

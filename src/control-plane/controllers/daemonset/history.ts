import {
  type ControllerRevision,
  controllerrevisions,
  type DaemonSet,
  daemonsets,
} from '../../../kube/api/apps/v1.gen.ts';
import { type Pod, pods } from '../../../kube/api/core/v1.gen.ts';
import { labelSelector } from '../../../kube/api/machinery/labels.ts';
import type { Client } from '../../../kube/client/client.ts';
import { claimOwnedObjects } from '../../../kube/client/controller-ref.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import { compareInt64 } from '../../../kube/schema/json/int64.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import {
  byRevision,
  createRevision,
  deleteRevision,
  matchesTemplate,
  nextRevision,
  REVISION_LABEL,
  reusableHash,
} from '../shared/revisions.ts';
import { hasCurrentGeneration } from './placement.ts';

export interface History {
  readonly current: ControllerRevision;
  readonly old: readonly ControllerRevision[];
}

export const hashOf = (revision: ControllerRevision): string => revision.metadata.labels?.[REVISION_LABEL] ?? '';

/** Finds or creates the ControllerRevision of the current template, and gives it the highest number. */
export async function syncHistory(
  client: Client,
  revisions: Informer<ControllerRevision>,
  set: DaemonSet,
  daemonPods: readonly Pod[],
  minor: Minor,
): Promise<History> {
  const all = await claimOwnedObjects({
    client,
    objects: revisions,
    owner: set,
    owners: daemonsets,
    selector: labelSelector(set.spec.selector),
  });
  const same = all.filter((revision) => matchesTemplate(revision, set, minor));
  const old = all.filter((revision) => !same.includes(revision));
  const number = nextRevision(old);
  const [first, ...others] = same.sort((a, b) => byRevision(b, a));
  if (!first) {
    const updated = daemonPods.find((pod) => hasCurrentGeneration(set, pod));
    const hash = reusableHash(revisions, set, updated?.metadata.labels?.[REVISION_LABEL]);
    return { current: await createRevision(client, daemonsets, set, number, REVISION_LABEL, minor, hash), old };
  }
  if (others.length > 0) await merge(client, first, others, daemonPods);
  if (compareInt64(first.revision, number) >= 0) return { current: first, old };
  return { current: await client.resource(controllerrevisions).update({ ...first, revision: number }), old };
}

/** Deduplicates revisions with the same template, relabeling the pods of the deleted ones. */
async function merge(
  client: Client,
  kept: ControllerRevision,
  others: readonly ControllerRevision[],
  daemonPods: readonly Pod[],
): Promise<void> {
  const doubles = new Set(others.map(hashOf));
  for (const pod of daemonPods) {
    if (!doubles.has(pod.metadata.labels?.[REVISION_LABEL] ?? '')) continue;
    const body = { metadata: { labels: { [REVISION_LABEL]: hashOf(kept) } } };
    await client.resource(pods).patch(pod.metadata.namespace ?? '', pod.metadata.name, { type: 'merge', body });
  }
  for (const revision of others) await deleteRevision(client, revision);
}

/** Deletes the oldest revisions beyond the limit, except those that pods still use. */
export async function cleanUpHistory(
  client: Client,
  set: DaemonSet,
  old: readonly ControllerRevision[],
  daemonPods: readonly Pod[],
): Promise<void> {
  let excess = old.length - (set.spec.revisionHistoryLimit ?? 10);
  if (excess <= 0) return;
  const live = new Set(daemonPods.map((pod) => pod.metadata.labels?.[REVISION_LABEL]));
  for (const revision of [...old].sort(byRevision)) {
    if (excess <= 0) return;
    if (live.has(hashOf(revision))) continue;
    await deleteRevision(client, revision);
    excess--;
  }
}

import {
  type ControllerRevision,
  controllerrevisions,
  type StatefulSet,
  statefulsets,
} from '../../../kube/api/apps/v1.gen.ts';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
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
  reusableHash,
} from '../shared/revisions.ts';
import { revisionOf } from './identity.ts';

const HASH_LABEL = 'controller.kubernetes.io/hash';

export interface Revisions {
  /** The revision before the update in progress; equal to `update` if there is none. */
  readonly current: ControllerRevision;
  readonly update: ControllerRevision;
  readonly all: readonly ControllerRevision[];
}

/** Finds or creates the revision of the current template, and gives it the highest number. */
export async function syncRevisions(
  client: Client,
  revisions: Informer<ControllerRevision>,
  set: StatefulSet,
  minor: Minor,
): Promise<Revisions> {
  const selector = labelSelector(set.spec.selector);
  const known = await claimOwnedObjects({ client, objects: revisions, owner: set, owners: statefulsets, selector });
  known.sort(byRevision);
  const same = known.findLast((revision) => matchesTemplate(revision, set, minor));
  const update = same
    ? await latest(client, known, same)
    : await createRevision(
        client,
        statefulsets,
        set,
        nextRevision(known),
        HASH_LABEL,
        minor,
        reusableHash(revisions, set, observedHash(set)),
      );
  const current = known.find(({ metadata }) => metadata.name === set.status.currentRevision) ?? update;
  return { current, update, all: known };
}

/** The hash of the current template, if the status is about that template. */
const observedHash = ({ metadata, status }: StatefulSet): string | undefined =>
  status.observedGeneration === metadata.generation
    ? status.updateRevision?.slice(metadata.name.length + 1)
    : undefined;

async function latest(
  client: Client,
  known: readonly ControllerRevision[],
  same: ControllerRevision,
): Promise<ControllerRevision> {
  const revision = nextRevision(known);
  const isLast = known.every((other) => other === same || compareInt64(other.revision, same.revision) < 0);
  return isLast ? same : client.resource(controllerrevisions).update({ ...same, revision });
}

/** Deletes old revisions beyond the limit, lowest number first, but none that is in use. */
export async function cleanUpRevisions(
  client: Client,
  set: StatefulSet,
  { current, update, all }: Revisions,
  pods: readonly Pod[],
): Promise<void> {
  const live = new Set([current.metadata.name, update.metadata.name, ...pods.map(revisionOf)]);
  const old = all.filter(({ metadata }) => !live.has(metadata.name));
  const excess = old.length - (set.spec.revisionHistoryLimit ?? 10);
  for (const revision of old.slice(0, Math.max(0, excess))) await deleteRevision(client, revision);
}

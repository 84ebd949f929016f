import { pods } from '../../../kube/api/core/v1.gen.ts';
import { isPodActive } from '../../../kube/api/helpers/pod-status.ts';
import { type Application, keyOf, manifestsOf } from '../convert/convert.ts';
import { isOneOff } from './instances.ts';
import {
  findOwn,
  isOriginal,
  listOwn,
  listWorkloads,
  remove,
  type Session,
  SUPPORTING_TYPES,
  serviceOf,
  WORKLOAD_TYPES,
} from './inventory.ts';
import { retireVolumesOf } from './renew-volumes.ts';

/** Removes objects that the files no longer describe. Volumes, and services that are merely not selected, stay. */
export async function prune(
  session: Session,
  application: Application,
  { removeOrphans, ignoreOrphans }: { readonly removeOrphans: boolean; readonly ignoreOrphans?: boolean | undefined },
): Promise<void> {
  const { services, declared } = application.project;
  const wanted = new Set(manifestsOf(application).map(keyOf));
  const found = (await findOwn(session, [...WORKLOAD_TYPES, ...SUPPORTING_TYPES])).filter(isOriginal);
  const others = new Set(
    found.flatMap((one) => serviceOf(one) ?? []).filter((owner) => !services.some(({ name }) => name === owner)),
  );
  // As in Docker Compose, a one-off container becomes an orphan when it exits.
  const oneOffs = new Set(found.filter(isOneOff).map(serviceOf));
  const ownPods = oneOffs.size > 0 ? await listOwn(session, pods) : [];
  // The Job of a concurrent `run` may have no pod yet.
  const hasExited = (owner: string) => {
    const own = ownPods.filter((pod) => serviceOf(pod) === owner);
    return own.length > 0 && !own.some(isPodActive);
  };
  const orphans = [...others].filter((owner) => (oneOffs.has(owner) ? hasExited(owner) : !declared.includes(owner)));
  for (const orphan of ignoreOrphans && !removeOrphans ? [] : orphans) {
    const why = oneOffs.has(orphan) ? 'left by "run"' : 'no longer in the Compose file';
    session.report(`${orphan}: ${why}, ${removeOrphans ? 'removing' : 'but kept (--remove-orphans removes it)'}`);
    if (removeOrphans) others.delete(orphan);
  }
  const isRemoved = (owner = '') => removeOrphans && orphans.includes(owner) && !oneOffs.has(owner);
  const removed = orphans.some(isRemoved)
    ? (await listWorkloads(session)).filter((one) => isOriginal(one) && isRemoved(serviceOf(one)))
    : [];
  for (const one of found) {
    const owner = serviceOf(one);
    // A service's own rollout replaces its workloads, once its dependencies are ready.
    if (WORKLOAD_TYPES.includes(one.type) && application.workloads.some(({ service }) => service.name === owner))
      continue;
    // A shared object may be in use by any service that stays.
    const stays = owner === undefined ? others.size > 0 : others.has(owner);
    if (!stays && !wanted.has(keyOf(one))) await remove(session, one);
  }
  await retireVolumesOf(session, removed);
}

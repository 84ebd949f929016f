// Creates claims and gives them their data. A volume is held from before its claim can be used until it has the data.
import { isSimulated } from '../../../kube/api/contracts/simulated-usage.ts';
import {
  nodes,
  type PersistentVolume,
  persistentvolumeclaims,
  persistentvolumes,
  pods,
} from '../../../kube/api/core/v1.gen.ts';
import {
  COPIED_TO_ANNOTATION,
  HOLD_ANNOTATION,
  HOLD_FOR_RESTORE,
  holdOf,
  MOVED_FROM_ANNOTATION,
} from '../../../kube/api/helpers/local-volumes.ts';
import { isNodeReady } from '../../../kube/api/helpers/node-conditions.ts';
import { volumeAnnotations } from '../../../kube/api/helpers/persistent-volumes.ts';
import { storageClassOf } from '../../../kube/api/helpers/storage-class.ts';
import { isAlreadyExists, unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import { retryOnConflict } from '../../../kube/client/retry.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { newUid } from '../../../lib/uid.ts';
import {
  type ClusterVolume,
  clusterVolumesOf,
  describeWait,
  NodeVolumes,
  podsUsing,
  reread,
  stopPods,
  updateVolume,
  waitingFor,
} from '../../../node/volumes/exports.ts';
import { claimKey, type RestoredVolume, type RestoreRequest } from '../model/request.ts';
import { copyOf, drop, put, untyped } from '../objects/objects.ts';
import { newVolume } from './new-volume.ts';
import { type ClaimStep, DATA_MISSING, type FillStep, isBeingFilled, RESTORED_FROM } from './plan-claims.ts';
import { portable } from './portable.ts';
import { FIELD_MANAGER, pause } from './write-object.ts';

/** After the pods' own grace period. */
const RELEASE_MS = 120_000;

const createClaim = ({ client }: RestoreRequest, step: ClaimStep, volumeName?: string, missing?: string) => {
  const claim = copyOf(step.wanted);
  if (volumeName) {
    drop(claim, ['spec'], 'dataSource', 'dataSourceRef');
    put(claim, ['spec'], 'volumeName', volumeName);
    // Unset, it would become the default class and no longer match the volume.
    put(claim, ['spec'], 'storageClassName', storageClassOf(step.source) ?? '');
  }
  if (missing) put(claim, ['metadata'], 'annotations', { ...claim.metadata.annotations, [DATA_MISSING]: missing });
  return client
    .resource(untyped(persistentvolumeclaims))
    .create(step.to.namespace, claim, { fieldManager: FIELD_MANAGER });
};

/** Creates a claim that gets no data. */
export async function createPlainClaim(request: RestoreRequest, step: ClaimStep): Promise<void> {
  const { sourceVolume, to } = step;
  if (step.action === 'wait') return void (await createClaim(request, step, `pvc-${newUid()}`, step.why));
  if (step.action !== 'attach' || !sourceVolume) return void (await createClaim(request, step));
  const { name } = sourceVolume.metadata;
  const api = request.client.resource(untyped(persistentvolumes));
  const volume = portable(sourceVolume);
  put(volume, ['spec'], 'claimRef', { apiVersion: 'v1', kind: 'PersistentVolumeClaim', ...to });
  // Another cluster may still use the storage.
  put(volume, ['spec'], 'persistentVolumeReclaimPolicy', 'Retain');
  const body = { spec: { claimRef: { uid: null, resourceVersion: null } } };
  if (await api.get('', name).catch(unlessNotFound)) await api.patch('', name, { type: 'merge', body });
  else await api.create('', volume);
  await createClaim(request, step, name);
}

/** Leaves the claim with a volume that no new pod can use. */
export async function holdVolume(
  request: RestoreRequest,
  step: FillStep,
  others: readonly PersistentVolume[],
): Promise<ClusterVolume> {
  const { client } = request;
  const { to, live } = step;
  const [claims, volumes] = [client.resource(persistentvolumeclaims), client.resource(persistentvolumes)];
  const object =
    step.volume ?? (await volumes.create('', newVolume(step, live?.spec.volumeName || `pvc-${newUid()}`, others)));
  const [volume] = clusterVolumesOf([object], []);
  if (!volume) throw new Error(`the volume ${object.metadata.name} is not one of Skiff's`);
  await retryOnConflict(async () => {
    const fresh = await reread(client, volume);
    if (!holdOf(fresh.object))
      await updateVolume(client, fresh, { [HOLD_ANNOTATION]: HOLD_FOR_RESTORE, [RESTORED_FROM]: step.mark });
    else if (holdOf(fresh.object) !== HOLD_FOR_RESTORE) throw new Error(`it is ${holdOf(fresh.object)}`);
  });
  // A StatefulSet may have created the claim since the plan.
  if (!live)
    await createClaim(request, step, volume.name).catch(
      (error: unknown) => isAlreadyExists(error) || Promise.reject(error),
    );
  await retryOnConflict(async () => {
    const claim = await claims.get(to.namespace, to.name);
    const { volumeName } = claim.spec;
    if (!volumeName) await claims.update({ ...claim, spec: { ...claim.spec, volumeName: volume.name } });
    else if (volumeName !== volume.name) {
      if (!step.volume) await volumes.delete('', volume.name);
      throw new Error('it got another volume meanwhile; --overwrite replaces the data of that one');
    }
  });
  return volume;
}

/** The volume must be held, and its users stopped. */
export async function fillVolume(
  request: RestoreRequest,
  step: FillStep,
  volume: ClusterVolume,
  beforeRelease: () => Promise<void>,
): Promise<RestoredVolume> {
  const { client, volumes, signal, say } = request;
  const { from, to, layout, takenAt, mark } = step;
  const node = step.node.metadata.name;
  const isMoved = node !== volume.node;
  say(`Restoring the data of the claim ${claimKey(to)} on node ${node}.`);
  const filled = await volumes.fill(from, { node, directory: volume.directory, layout }, signal);
  await beforeRelease();
  const annotations = { [DATA_MISSING]: null, ...(isMoved && { [volumeAnnotations.selectedNode]: node }) };
  await client
    .resource(persistentvolumeclaims)
    .patch(to.namespace, to.name, { type: 'merge', body: { metadata: { annotations } } });
  await retryOnConflict(async () => {
    const fresh = await reread(client, volume);
    if (fresh.node !== volume.node) throw new Error('its volume was moved meanwhile');
    // A later move must not delete, as its own leftover, data from before the restore.
    const forgotten = { [MOVED_FROM_ANNOTATION]: null, [COPIED_TO_ANNOTATION]: null };
    await updateVolume(
      client,
      fresh,
      { ...forgotten, [HOLD_ANNOTATION]: null, [RESTORED_FROM]: mark },
      isMoved ? step.node : undefined,
    );
  });
  const left =
    isMoved && step.replaces ? `volumes/${volume.directory} in the data directory of node ${volume.node}` : undefined;
  const kept = filled.kept ? `${filled.kept} on node ${node}` : left;
  if (kept) say(`The earlier data of the claim ${claimKey(to)} is kept in ${kept}.`);
  return { claim: to, node, takenAt, kept };
}

/** After a failure, lets pods use the data that the claim had before. Returns what to tell the user. */
export async function giveBack({ client }: RestoreRequest, step: FillStep, volume: ClusterVolume): Promise<string> {
  if (!step.volume || isBeingFilled(step.volume)) return 'its pods wait for the data';
  const annotations = {
    [HOLD_ANNOTATION]: null,
    [RESTORED_FROM]: step.volume.metadata.annotations?.[RESTORED_FROM] ?? null,
  };
  return retryOnConflict(async () => updateVolume(client, await reread(client, volume), annotations)).then(
    () => 'it keeps its data',
    (error: unknown) => `its pods wait, because it could not be released (${messageOf(error)})`,
  );
}

export async function stopUsers(request: RestoreRequest, volume: ClusterVolume): Promise<void> {
  const { client, access, clock, say } = request;
  const node = await client.resource(nodes).get('', volume.node).catch(unlessNotFound);
  const users = await podsUsing(client, volume);
  if (!node || !isNodeReady(node)) {
    // Nothing confirms their end, and they cannot reach the restored data.
    for (const { namespace = '', name, uid, ownerReferences } of users.map(({ metadata }) => metadata))
      if (ownerReferences?.some(({ controller }) => controller))
        await client.resource(pods).delete(namespace, name, { preconditions: { uid } }).catch(unlessNotFound);
    if (node && users.length > 0)
      say(
        `Node ${volume.node} is not Ready. A StatefulSet replaces its pods there only once the node is back or deleted.`,
      );
    return;
  }
  const grace = Math.max(0, ...users.map(({ spec }) => Number(spec.terminationGracePeriodSeconds ?? 0)));
  const deadline = clock.now() + grace * 1000 + RELEASE_MS;
  if (users.length > 0) say(`Stopping the pod ${users.map(({ metadata }) => metadata.name).join(', ')}.`);
  for (;;) {
    const running = await podsUsing(client, volume);
    const asksNode = running.length === 0 && !isSimulated(node);
    const user = asksNode && (await new NodeVolumes(access, volume.node).stat(volume.directory)).user;
    const problem = user ? waitingFor(user, volume.node) : describeWait(running);
    if (!problem) return;
    await stopPods(client, running);
    if (clock.now() > deadline) throw new Error(problem);
    await pause(request, 250);
  }
}

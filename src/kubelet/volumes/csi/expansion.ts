import {
  type PersistentVolumeClaim,
  type PersistentVolumeClaimCondition,
  type Pod,
  persistentvolumeclaims,
} from '../../../api/core/v1.gen.ts';
import { storageOf } from '../../../api/persistent-volumes.ts';
import type { Client } from '../../../client/client.ts';
import type { EventRecorder } from '../../../client/recorder.ts';
import { compareQuantities } from '../../../schema/quantity.ts';
import { quote } from '../../../schema/quote.ts';
import { formatTime } from '../../../schema/time.ts';
import type { Clock } from '../../../utils/clock.ts';
import { RpcError, rpcMessage } from '../../util/grpc.ts';
import { VolumeError } from '../util/errors.ts';
import type { CsiSource } from './source.ts';

/** What growing a volume leaves in its claim's conditions until it is done. */
const resizeConditions: ReadonlySet<string> = new Set([
  'Resizing',
  'FileSystemResizePending',
  'ControllerResizeError',
  'NodeResizeError',
]);
/** The driver may still be at it. */
const unclear: ReadonlySet<string> = new Set([
  'Canceled',
  'DeadlineExceeded',
  'Unavailable',
  'ResourceExhausted',
  'Aborted',
]);
const infeasible: ReadonlySet<string> = new Set(['InvalidArgument', 'OutOfRange', 'NotFound']);

export interface ExpansionOptions {
  readonly client: Client;
  readonly recorder: EventRecorder;
  readonly nodeName: string;
  readonly clock: Clock;
}

/** Whether a volume has grown, and waits for its node to make its file system as large. */
export function needsExpansion({ persistent, readOnly }: CsiSource): boolean {
  if (!persistent || readOnly) return false;
  const { capacity, allocatedResourceStatuses } = persistent.claim.status ?? {};
  const stage = allocatedResourceStatuses?.storage;
  if (stage !== 'NodeResizePending' && stage !== 'NodeResizeInProgress') return false;
  return compareQuantities(storageOf(persistent.volume.spec.capacity), storageOf(capacity)) > 0;
}

/**
 * Lets the driver grow a volume that is in use, and tells the claim and the pod what became of it. Never rejects: a pod
 * can work with a volume that is as large as it was.
 * https://kubernetes.io/docs/concepts/storage/persistent-volumes/#expanding-persistent-volumes-claims
 */
export async function expandVolume(
  { client, recorder, nodeName, clock }: ExpansionOptions,
  pod: Pod,
  { name, persistent }: CsiSource,
  expand: () => Promise<void>,
): Promise<void> {
  if (!persistent) return;
  const { claim, volume } = persistent;
  const tell = (status: object) => patchStatus(client, claim, status);
  const { conditions = [] } = claim.status ?? {};
  try {
    await tell({ allocatedResourceStatuses: { storage: 'NodeResizeInProgress' } });
    await expand();
    await tell({
      capacity: { storage: storageOf(volume.spec.capacity) },
      allocatedResourceStatuses: { storage: null },
      conditions: conditions.filter(({ type }) => !resizeConditions.has(type)),
    });
    const message = `MountVolume.NodeExpandVolume succeeded for volume ${quote(name)} ${nodeName}`;
    for (const object of [pod, claim]) recorder.event(object, 'Normal', 'FileSystemResizeSuccessful', message);
  } catch (error) {
    const why = `Expander.NodeExpand failed to expand the volume : ${rpcMessage(error)}`;
    const failure = new VolumeError('NodeExpandVolume.NodeExpandVolume', name, why);
    recorder.event(pod, 'Warning', 'VolumeResizeFailed', failure.message);
    if (!(error instanceof RpcError) || unclear.has(error.code)) return;
    const failed: PersistentVolumeClaimCondition = {
      type: 'NodeResizeError',
      status: 'True',
      lastTransitionTime: formatTime(clock.now()),
      message: `failed to expand pvc with ${rpcMessage(error)}`,
    };
    await tell({
      conditions: [...conditions.filter(({ type }) => type !== failed.type), failed],
      ...(infeasible.has(error.code) && { allocatedResourceStatuses: { storage: 'NodeResizeInfeasible' } }),
    }).catch(() => {}); // the event has said it, and the next try says it again
  }
}

async function patchStatus(client: Client, { metadata }: PersistentVolumeClaim, status: object): Promise<void> {
  const { name, namespace = '' } = metadata;
  const change = { type: 'merge', body: { status } } as const;
  await client.resource(persistentvolumeclaims).patch(namespace, name, change, { subresource: 'status' });
}

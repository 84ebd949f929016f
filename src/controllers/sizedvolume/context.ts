import type { Node, PersistentVolume, PersistentVolumeClaim } from '../../api/core/v1.gen.ts';
import type { StorageClass } from '../../api/storage/v1.gen.ts';
import type { Client } from '../../client/client.ts';
import type { ImageOrders } from '../../client/image-orders.ts';
import type { EventRecorder } from '../../client/recorder.ts';
import type { Lister } from '../../client/store.ts';
import type { Clock } from '../../utils/async/clock.ts';

/** Keeps a PersistentVolume until its data is deleted. The name is external-provisioner's. */
export const FINALIZER = 'external-provisioner.volume.kubernetes.io/finalizer';

export interface ProvisionerContext {
  readonly client: Client;
  readonly clock: Clock;
  readonly recorder: EventRecorder;
  readonly orders: ImageOrders;
  readonly claims: Lister<PersistentVolumeClaim>;
  readonly volumes: Lister<PersistentVolume>;
  readonly nodes: Lister<Node>;
  readonly classes: Lister<StorageClass>;
}

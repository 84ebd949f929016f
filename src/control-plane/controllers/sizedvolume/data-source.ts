import {
  isContentOf,
  SNAPSHOT_GROUP,
  snapshotImageOf,
  volumesnapshotcontents,
  volumesnapshots,
} from '../../../kube/api/contracts/volume-snapshots.ts';
import {
  type PersistentVolumeClaim,
  persistentvolumeclaims,
  persistentvolumes,
} from '../../../kube/api/core/v1.gen.ts';
import { holdOf, volumeNodeOf } from '../../../kube/api/helpers/local-volumes.ts';
import { storageOf } from '../../../kube/api/helpers/persistent-volumes.ts';
import { formatSize, SIZED_DRIVER, sizedHandleOf } from '../../../kube/api/helpers/sized-volumes.ts';
import { unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import type { Client } from '../../../kube/client/client.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { capacityFor, imageBytes } from './claim-rules.ts';

/** The image that a claim is filled from. */
export interface DataSource {
  readonly image: string;
  readonly node: string;
  readonly bytes: number;
  readonly volumeMode: string | undefined;
}

/** A claim's data source, which is always in its own namespace. A string says why it cannot be used now. */
export async function findDataSource(
  client: Client,
  claim: PersistentVolumeClaim,
): Promise<DataSource | string | undefined> {
  const { dataSource, dataSourceRef, volumeMode = 'Filesystem' } = claim.spec;
  const { namespace = '' } = claim.metadata;
  const reference = dataSourceRef ?? dataSource;
  if (!reference) return undefined;
  const { apiGroup, kind, name } = reference;
  if ((dataSourceRef?.namespace || namespace) !== namespace) return 'the data source must be in the same namespace';
  const find = finders.get(`${apiGroup ?? ''}/${kind}`);
  if (!find) return `waiting for an external populator of the kind ${quote(kind)}`;
  const source = await find(client, namespace, name);
  const called = `${kind} ${quote(name)}`;
  if (typeof source === 'string') return `${called} ${source}`;
  if ((source.volumeMode ?? volumeMode) !== volumeMode)
    return `${called} has volumeMode ${source.volumeMode}; create the claim with that mode`;
  if (source.bytes > imageBytes(capacityFor(claim)))
    return `${called} is larger than the claim; request at least ${formatSize(source.bytes + 2 ** 20 - 1)}`;
  return source;
}

const FOREIGN = `does not belong to the provisioner ${SIZED_DRIVER}`;

async function findClaim(client: Client, namespace: string, name: string): Promise<DataSource | string> {
  const claim = await client.resource(persistentvolumeclaims).get(namespace, name).catch(unlessNotFound);
  if (!claim) return 'does not exist';
  const { volumeName } = claim.spec;
  const volume = volumeName && (await client.resource(persistentvolumes).get('', volumeName).catch(unlessNotFound));
  if (!volume || volume.spec.claimRef?.uid !== claim.metadata.uid) return 'is not bound yet';
  const [image, node, hold] = [sizedHandleOf(volume), volumeNodeOf(volume), holdOf(volume)];
  if (image === undefined || node === undefined) return FOREIGN;
  if (hold) return `is ${hold}`;
  return { image, node, bytes: imageBytes(storageOf(volume.spec.capacity)), volumeMode: volume.spec.volumeMode };
}

async function findSnapshot(client: Client, namespace: string, name: string): Promise<DataSource | string> {
  const snapshot = await client.resource(volumesnapshots).get(namespace, name).catch(unlessNotFound);
  if (!snapshot) return 'does not exist';
  const bound = snapshot.status?.boundVolumeSnapshotContentName;
  const content = bound && (await client.resource(volumesnapshotcontents).get('', bound).catch(unlessNotFound));
  if (!content || !isContentOf(content, snapshot)) return 'is not ready yet';
  if (!content.status?.readyToUse)
    return content.status?.error?.message ? `is not ready: ${content.status.error.message}` : 'is not ready yet';
  const { image, node } = snapshotImageOf(content) ?? {};
  if (image === undefined || node === undefined) return FOREIGN;
  const hold = holdOf(content);
  if (hold) return `is ${hold}`;
  return { image, node, bytes: content.status.restoreSize ?? 0, volumeMode: content.spec.sourceVolumeMode };
}

const finders = new Map([
  ['/PersistentVolumeClaim', findClaim],
  [`${SNAPSHOT_GROUP}/VolumeSnapshot`, findSnapshot],
]);

import { SIZED_CLASS, SIZED_DRIVER } from '../../api/helpers/sized-volumes.ts';
import { isAlreadyExists, unlessNotFound } from '../../api/machinery/errors.ts';
import { csidrivers, storageclasses } from '../../api/storage/v1.gen.ts';
import type { Client } from '../../client/client.ts';
import { ensureDefaultStorageClass } from '../localpath/default-class.ts';

/** For `skiff up`. */
export async function ensureBuiltInClasses(client: Client): Promise<void> {
  await ensureDefaultStorageClass(client);
  await ensureSizedClass(client);
}

/** Creates the StorageClass once. The CSIDriver appears with it and stays, so a class that the user deleted stays deleted. */
async function ensureSizedClass(client: Client): Promise<void> {
  if (await client.resource(csidrivers).get('', SIZED_DRIVER).catch(unlessNotFound)) return;
  try {
    await client.resource(storageclasses).create('', {
      metadata: { name: SIZED_CLASS },
      provisioner: SIZED_DRIVER,
      reclaimPolicy: 'Delete',
      volumeBindingMode: 'WaitForFirstConsumer',
      allowVolumeExpansion: true,
    });
  } catch (error) {
    if (!isAlreadyExists(error)) throw error;
  }
}

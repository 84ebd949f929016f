import { customresourcedefinitions } from '../../kube/api/apiextensions/v1.gen.ts';
import { SHARED_CRD_MANAGER } from '../../kube/api/contracts/shared-crds.ts';
import { volumesnapshotclasses } from '../../kube/api/contracts/volume-snapshots.ts';
import { SIZED_CLASS, SIZED_DRIVER } from '../../kube/api/helpers/sized-volumes.ts';
import { isAlreadyExists, unlessNotFound } from '../../kube/api/machinery/errors.ts';
import { apiVersionOf } from '../../kube/api/machinery/resource.ts';
import type { Client } from '../../kube/client/client.ts';
import type { InstallOptions } from '../../kube/component-base/addon.ts';
import { waitUntilEstablished } from '../../kube/component-base/install-crds.ts';
import { SHARED_CRD_NOTE, shareCrd } from '../../kube/component-base/share-crd.ts';
import { DEFAULT_CLASS_ANNOTATION } from './context.ts';
import { snapshotCrds } from './crds.ts';

/** Creates the CRDs that are missing, and a default class. Existing ones keep their schema. Returns lines for the user. */
export async function installSnapshotApi(client: Client, { file, clock }: InstallOptions): Promise<string[]> {
  if (file !== undefined) throw new Error('the add-on snapshots reads no file; remove --from-file');
  const crds = client.resource(customresourcedefinitions);
  const lines: string[] = [];
  for (const crd of snapshotCrds) {
    const { name } = crd.metadata;
    if (await crds.get('', name).catch(unlessNotFound)) lines.push(`Kept the existing CRD ${name}.`);
    else await crds.create('', crd, { fieldManager: SHARED_CRD_MANAGER });
    await waitUntilEstablished(client, name, clock);
    await shareCrd(client, 'snapshots', name);
  }
  if (lines.length < snapshotCrds.length) lines.push(`Installed the snapshot CRDs. ${SHARED_CRD_NOTE}`);
  const classes = client.resource(volumesnapshotclasses);
  if ((await classes.list('')).items.some(({ driver }) => driver === SIZED_DRIVER)) return lines;
  try {
    await classes.create('', {
      apiVersion: apiVersionOf(volumesnapshotclasses),
      kind: volumesnapshotclasses.kind,
      metadata: {
        name: SIZED_CLASS,
        labels: { 'app.kubernetes.io/managed-by': 'skiff' },
        annotations: { [DEFAULT_CLASS_ANNOTATION]: 'true' },
      },
      driver: SIZED_DRIVER,
      deletionPolicy: 'Delete',
    });
    return [...lines, `Created the VolumeSnapshotClass ${SIZED_CLASS}.`];
  } catch (error) {
    if (!isAlreadyExists(error)) throw error;
    return [...lines, `The VolumeSnapshotClass ${SIZED_CLASS} has another driver: create one for ${SIZED_DRIVER}.`];
  }
}

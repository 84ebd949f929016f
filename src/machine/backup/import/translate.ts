// Turns an object of the source into the one that Skiff gets.
import { PROVISIONER } from '../../../kube/api/helpers/local-path-orders.ts';
import { fieldOf } from '../../../kube/schema/json/fields.ts';
import { applyMergePatch } from '../../../kube/schema/patch/merge-patch.ts';
import { type ApiObject, asApiObject, groupKindOf, nameOf } from '../objects/objects.ts';
import { isFinishedJob } from '../restore/portable.ts';
import { STOPPED } from '../restore/workloads.ts';
import { FIELD_MANAGER, stopRecordOf } from './stop-record.ts';

const K3S_PROVISIONER = 'rancher.io/local-path';

export interface Translation {
  readonly object: ApiObject;
  readonly note?: string;
}

const patched = (object: ApiObject, patch: object): ApiObject => asApiObject(applyMergePatch(object, patch));

export function translate(source: ApiObject, isStopping: boolean): Translation {
  const record = stopRecordOf(source);
  const object =
    source.metadata.annotations?.[STOPPED] === undefined ? source : beforeStop(source, record?.start ?? {});
  const kind = groupKindOf(object);
  const isSuspended = fieldOf(object, 'spec', 'suspend') === true;
  const suspended = () => patched(object, { spec: { suspend: true } });
  if (kind === 'CronJob.batch' && !isSuspended && !isStopping && !record)
    return {
      object: suspended(),
      note: `${nameOf(object)} goes on in the source, so it is suspended here. An import with --stop-source hands it over.`,
    };
  if (kind === 'Job.batch' && !isSuspended && !isFinishedJob(object))
    return {
      object: suspended(),
      note: `${nameOf(object)} has not finished. It goes on in the source, and is suspended here.`,
    };
  if (kind === 'Pod')
    return { object, note: `${nameOf(object)} has no controller and goes on in the source, so it runs twice.` };
  if (kind === 'StorageClass.storage.k8s.io' && object.provisioner === K3S_PROVISIONER) {
    const lost = Object.keys(object.parameters ?? {});
    return {
      object: patched(object, { provisioner: PROVISIONER, parameters: null, allowVolumeExpansion: true }),
      note: `${nameOf(object)} gets the provisioner ${PROVISIONER}${lost.length > 0 ? `, which has no ${lost.join(' or ')}` : ''}.`,
    };
  }
  return { object };
}

/** An import that is run again finds the workloads that it has stopped. */
function beforeStop(object: ApiObject, spec: object): ApiObject {
  const managedFields = object.metadata.managedFields?.filter(({ manager }) => manager !== FIELD_MANAGER) ?? null;
  return patched(object, { metadata: { annotations: { [STOPPED]: null }, managedFields }, spec });
}

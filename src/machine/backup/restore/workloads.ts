// How a workload is stopped, and started again.
import { fieldOf, textAt } from '../../../kube/schema/json/fields.ts';
import type { JsonObject } from '../../../kube/schema/json/json.ts';
import { type ApiObject, groupKindOf, objectsAt } from '../objects/objects.ts';

/** On a workload that an import has stopped: when, and the values that its spec had. */
export const STOPPED = 'skiff.dev/stopped-by-import';

const RESOURCES: Readonly<Record<string, string>> = {
  'Deployment.apps': 'deployments',
  'StatefulSet.apps': 'statefulsets',
  'ReplicaSet.apps': 'replicasets',
  'DaemonSet.apps': 'daemonsets',
  ReplicationController: 'replicationcontrollers',
  'CronJob.batch': 'cronjobs',
};

export const resourceOf = (object: ApiObject): string | undefined => RESOURCES[groupKindOf(object)];

export function podSpecOf(object: ApiObject): unknown {
  if (groupKindOf(object) === 'Pod') return object.spec;
  return (
    fieldOf(object, 'spec', 'template', 'spec') ?? fieldOf(object, 'spec', 'jobTemplate', 'spec', 'template', 'spec')
  );
}

export function usesClaim(workload: ApiObject, claim: string): boolean {
  const isOwn = (template: JsonObject) =>
    claim.replace(/-\d+$/, '') === `${textAt(template, 'metadata', 'name')}-${workload.metadata.name}`;
  return (
    objectsAt(podSpecOf(workload), 'volumes').some(
      (one) => textAt(one, 'persistentVolumeClaim', 'claimName') === claim,
    ) || objectsAt(workload, 'spec', 'volumeClaimTemplates').some(isOwn)
  );
}

export const suspendCommand = ({ kind, metadata }: ApiObject, suspend: boolean): string =>
  `kubectl -n ${metadata.namespace} patch ${kind} ${metadata.name} -p '{"spec":{"suspend":${suspend}}}'`;

/** Merge patches of the spec that stop the workload and start it again. Undefined if it does not run. */
export function stopPatches(
  workload: ApiObject,
): { readonly stop: JsonObject; readonly start: JsonObject } | undefined {
  const { kind, spec } = workload;
  if (kind === 'CronJob')
    return fieldOf(spec, 'suspend') ? undefined : { stop: { suspend: true }, start: { suspend: false } };
  if (kind === 'DaemonSet') {
    // No node has this label.
    const selecting = (value: string | null) => ({ template: { spec: { nodeSelector: { [STOPPED]: value } } } });
    return fieldOf(podSpecOf(workload), 'nodeSelector', STOPPED)
      ? undefined
      : { stop: selecting('true'), start: selecting(null) };
  }
  const replicas = fieldOf(spec, 'replicas') ?? 1;
  if (replicas === 0) return undefined;
  if (textAt(spec, 'persistentVolumeClaimRetentionPolicy', 'whenScaled') !== 'Delete')
    return { stop: { replicas: 0 }, start: { replicas } };
  // Scaling it down would delete its claims.
  return {
    stop: { replicas: 0, persistentVolumeClaimRetentionPolicy: { whenScaled: 'Retain' } },
    start: { replicas, persistentVolumeClaimRetentionPolicy: { whenScaled: 'Delete' } },
  };
}

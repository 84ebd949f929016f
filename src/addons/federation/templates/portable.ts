import { TEMPLATE_LABEL } from '../../../api/federation-template.ts';
import type { KubeObject } from '../../../api/resource.ts';
import { cloneJson, isJsonObject, type JsonObject } from '../../../schema/json.ts';
import { objectAt, objectsAt, valueAt } from './json-path.ts';

/** Annotations that clients and controllers on the hub keep for themselves. */
const localAnnotation =
  /^(kubectl\.kubernetes\.io\/last-applied-configuration$|deployment\.kubernetes\.io\/|deprecated\.daemonset\.|(pv|volume|volume\.beta)\.kubernetes\.io\/(bind-|bound-|selected-node|storage-provisioner))/;

export const portableAnnotations = (annotations: Readonly<Record<string, string>>): Record<string, string> =>
  Object.fromEntries(Object.entries(annotations).filter(([key]) => !localAnnotation.test(key)));

/** Whether a client set a field, as opposed to the hub's API server. Managed fields record only the former. */
const wasSpecified = ({ metadata }: KubeObject, ...path: readonly string[]): boolean =>
  metadata.managedFields?.some(({ fieldsV1 }) => valueAt(fieldsV1, 'f:spec', ...path) !== undefined) ?? false;

const drop = (object: JsonObject | undefined, ...names: readonly string[]) => {
  for (const name of names) delete object?.[name];
};

/** Removes from a spec what the hub allocated or generated, and each member decides for itself. */
const localFields: Readonly<Record<string, (spec: JsonObject, template: KubeObject, manifest: JsonObject) => void>> = {
  '/Namespace': (spec) => drop(spec, 'finalizers'),
  '/Service'(spec, template) {
    drop(spec, 'clusterIPs', ...(spec.clusterIP === 'None' ? [] : ['clusterIP']));
    drop(
      spec,
      ...['ipFamilies', 'ipFamilyPolicy', 'healthCheckNodePort'].filter((name) => !wasSpecified(template, `f:${name}`)),
    );
    for (const port of objectsAt(spec, 'ports')) {
      const key = `k:${JSON.stringify({ port: port.port, protocol: port.protocol })}`;
      if (!wasSpecified(template, 'f:ports', key, 'f:nodePort')) drop(port, 'nodePort');
    }
  },
  '/PersistentVolumeClaim'(spec, template) {
    drop(spec, 'volumeName', ...(wasSpecified(template, 'f:storageClassName') ? [] : ['storageClassName']));
  },
  'networking.k8s.io/Ingress'(spec, template) {
    if (!wasSpecified(template, 'f:ingressClassName')) drop(spec, 'ingressClassName');
  },
  'batch/Job'(spec, _, manifest) {
    // The hub's TTL deletes the template. A copy that expired on its own would look lost.
    drop(spec, 'ttlSecondsAfterFinished');
    if (spec.manualSelector) return;
    drop(spec, 'selector');
    for (const owner of [manifest, objectAt(spec, 'template')])
      drop(objectAt(owner, 'metadata', 'labels'), 'controller-uid', 'batch.kubernetes.io/controller-uid');
  },
  '/Pod'(spec) {
    // These were added by admission. The member adds its own, and a pod's lists cannot be changed afterwards.
    drop(spec, 'priority', 'preemptionPolicy', 'overhead', 'ephemeralContainers');
    const isOwn = ({ name }: JsonObject) => typeof name !== 'string' || !name.startsWith('kube-api-access-');
    spec.volumes = objectsAt(spec, 'volumes').filter(isOwn);
    for (const container of [...objectsAt(spec, 'containers'), ...objectsAt(spec, 'initContainers')])
      container.volumeMounts = objectsAt(container, 'volumeMounts').filter(isOwn);
  },
};

/** A mutable copy of a template, without status and without anything that is true only on the hub. */
export function portable(kind: string, template: KubeObject): JsonObject {
  const { name, namespace, labels = {}, annotations = {} } = template.metadata;
  const metadata = {
    name,
    namespace,
    labels: Object.fromEntries(Object.entries(labels).filter(([key]) => key !== TEMPLATE_LABEL)),
    annotations: portableAnnotations(annotations),
  };
  const manifest = cloneJson({ ...template, metadata, status: undefined });
  if (!isJsonObject(manifest)) throw new Error('a template is not an object');
  // The member's own controller fills in the rules of an aggregated role.
  if (manifest.aggregationRule) drop(manifest, 'rules');
  const spec = objectAt(manifest, 'spec');
  if (spec) localFields[kind]?.(spec, template, manifest);
  return manifest;
}

import { createHash } from 'node:crypto';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { hasPodResources, qosClass } from '../../../kube/api/helpers/pod-qos.ts';
import { MIRROR_ANNOTATION } from '../../../kube/api/machinery/annotations.ts';
import { dns1123LabelProblems, dns1123SubdomainProblems } from '../../../kube/api/machinery/names.ts';
import type { Mutable } from '../../../kube/api/machinery/resource.ts';
import { model } from '../../../kube/api/model.ts';
import { decodeKind } from '../../../kube/schema/decode/decode.ts';
import { isJsonObject } from '../../../kube/schema/json/json.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { formatTime } from '../../../kube/schema/scalars/time.ts';
import { hasSeveralDocuments, parseYamlFile } from '../../../kube/schema/yaml/file.ts';
import { listSome } from '../../../lib/list-some.ts';
import { type StaticPodSource, staticPodUid } from '../container/static-pod.ts';

/** Applies the API server's defaults to a pod, and returns why the mirror pod would be rejected, if so. */
export type PreparePod = (pod: Mutable<Pod>) => string | undefined;

export interface ManifestContext {
  readonly source: StaticPodSource;
  readonly nodeName: string;
  readonly now: number;
  readonly prepare: PreparePod;
  /** Reports the parts of a manifest that have no effect. Kubernetes ignores the same ones. */
  readonly warn: (pod: Pod, message: string) => void;
}

const POD_TYPE = { apiVersion: 'v1', kind: 'Pod' };

/** The static pods of a manifest, which is a Pod or a list of them. Throws an Error that names the cause. */
export function parseManifest(text: string, context: ManifestContext): Pod[] {
  const { value, repeated } = parseYamlFile(text);
  const several = hasSeveralDocuments(text) ? ['all but the first YAML document (give each pod its own file)'] : [];
  const ignored = [...repeated.map((key) => `the earlier value (${key})`), ...several];
  if (!isJsonObject(value) || (value.kind !== 'PodList' && value.kind !== 'List'))
    return [staticPod(value, context, ignored)];
  const items: unknown[] = Array.isArray(value.items) ? value.items : [];
  return items.map((item) => staticPod(isJsonObject(item) ? { ...POD_TYPE, ...item } : item, context, ignored));
}

function staticPod(value: unknown, context: ManifestContext, ignored: readonly string[]): Pod {
  const { source, nodeName, now, prepare, warn } = context;
  if (!isJsonObject(value) || value.apiVersion !== 'v1' || value.kind !== 'Pod')
    throw new Error('expected a Pod of apiVersion v1');
  const { object, unknown } = decodeKind<Mutable<Pod>>(model.type('core/v1.Pod'), POD_TYPE, value, { defaults: true });
  if (!object.metadata.name) throw new Error('metadata.name is required');
  const {
    labels,
    namespace = 'default',
    annotations: { [MIRROR_ANNOTATION]: _, ...annotations } = {},
  } = object.metadata;
  const name = `${object.metadata.name}-${nodeName}`;
  // Both become parts of paths.
  const [badName] = [...dns1123SubdomainProblems(name), ...dns1123LabelProblems(namespace)];
  if (badName) throw new Error(`invalid name or namespace: ${badName}`);

  // Hashes the manifest rather than the defaulted pod, so that upgrading Skiff restarts nothing.
  const hash = createHash('sha256').update(JSON.stringify([nodeName, value], sortKeys));
  const uid = staticPodUid(source, hash.digest('hex'));
  const seen = formatTime(now);
  const pod: Mutable<Pod> = {
    ...object,
    metadata: {
      name,
      namespace,
      uid,
      labels,
      resourceVersion: '',
      creationTimestamp: seen,
      annotations: {
        ...annotations,
        'kubernetes.io/config.source': source,
        'kubernetes.io/config.hash': uid,
        'kubernetes.io/config.seen': seen,
      },
    },
    spec: {
      ...object.spec,
      nodeName,
      tolerations: [...(object.spec.tolerations ?? []), { operator: 'Exists', effect: 'NoExecute' }],
    },
    status: {},
  };
  // Before 1.37 an empty one hides the containers' resources, and a static pod starts before the version is known.
  if (!hasPodResources(pod.spec) && !pod.spec.resources?.claims) delete pod.spec.resources;
  const problem = prepare(pod);
  if (problem) throw new Error(problem);
  const result: Pod = { ...pod, status: { phase: 'Pending', qosClass: qosClass(pod.spec) } };
  const parts = [...unknown.map((path) => `unknown field ${quote(path)}`), ...ignored];
  if (parts.length > 0) warn(result, `The pod runs without these parts of its manifest: ${listSome(parts)}`);
  return result;
}

const sortKeys = (_key: string, value: unknown) =>
  isJsonObject(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value;

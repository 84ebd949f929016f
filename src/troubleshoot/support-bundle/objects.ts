import { randomBytes } from 'node:crypto';
import { addonClis } from '../../addons/cli-catalog.ts';
import {
  mutatingwebhookconfigurations,
  validatingwebhookconfigurations,
} from '../../kube/api/admissionregistration/v1.gen.ts';
import { customresourcedefinitions } from '../../kube/api/apiextensions/v1.gen.ts';
import { apiservices } from '../../kube/api/apiregistration/v1.gen.ts';
import { daemonsets, deployments, replicasets, statefulsets } from '../../kube/api/apps/v1.gen.ts';
import { horizontalpodautoscalers } from '../../kube/api/autoscaling/v2.gen.ts';
import { cronjobs, jobs } from '../../kube/api/batch/v1.gen.ts';
import { leases } from '../../kube/api/coordination/v1.gen.ts';
import {
  configmaps,
  events,
  namespaces,
  nodes,
  persistentvolumeclaims,
  persistentvolumes,
  pods,
  resourcequotas,
  secrets,
  services,
} from '../../kube/api/core/v1.gen.ts';
import { endpointslices } from '../../kube/api/discovery/v1.gen.ts';
import { isNotFound } from '../../kube/api/machinery/errors.ts';
import type { KubeObject, ResourceType } from '../../kube/api/machinery/resource.ts';
import { networkpolicies } from '../../kube/api/networking/v1.gen.ts';
import { poddisruptionbudgets } from '../../kube/api/policy/v1.gen.ts';
import { storageclasses, volumeattachments } from '../../kube/api/storage/v1.gen.ts';
import type { Client } from '../../kube/client/client.ts';
import { isJsonObject } from '../../kube/schema/json/json.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import type { KnownValues } from './redact.ts';
import { type Included, redactObject } from './redact-object.ts';

const addonTypes = addonClis.flatMap(({ cli }) => cli.diagnostics ?? []);

/** Other custom resources are left out: nothing says which of their fields are secret. */
const types: readonly ResourceType[] = [
  secrets,
  nodes,
  pods,
  events,
  namespaces,
  deployments,
  statefulsets,
  daemonsets,
  replicasets,
  jobs,
  cronjobs,
  services,
  endpointslices,
  networkpolicies,
  persistentvolumeclaims,
  persistentvolumes,
  storageclasses,
  volumeattachments,
  configmaps,
  resourcequotas,
  poddisruptionbudgets,
  horizontalpodautoscalers,
  leases,
  apiservices,
  validatingwebhookconfigurations,
  mutatingwebhookconfigurations,
  customresourcedefinitions,
  ...addonTypes,
];

/** The first kind with a plural has the short name, so an add-on's kind cannot replace a built-in one's file. */
export function fileNameOf(type: ResourceType, all: readonly ResourceType[]): string {
  const isFirst = all.find(({ resource }) => resource === type.resource) === type;
  return isFirst ? `${type.resource}.jsonl` : `${type.resource}.${type.group}.jsonl`;
}

const MAX_KIND_BYTES = 2 << 20;
/** Secrets may have a megabyte each. */
const PAGE = 100;

export interface ObjectsOptions extends Included {
  readonly client: Client;
  readonly known: KnownValues;
  /** Sees every object, also those that do not fit into the archive. */
  onObject(object: KubeObject): void;
  onGap(message: string): void;
}

/** One file of JSON lines for each kind. */
export async function collectObjects({
  client,
  known,
  onObject,
  onGap,
  ...included
}: ObjectsOptions): Promise<Record<string, string>> {
  const files: Record<string, string> = {};
  const options = { ...included, salt: randomBytes(16), onValue: (value: string) => known.add(value) };
  for (const type of types) {
    let [text, omitted, next] = ['', 0, ''];
    try {
      do {
        const page = await client
          .resource(type)
          .list('', { limit: PAGE, continue: next || undefined, metadataOnly: type === customresourcedefinitions });
        for (const object of page.items) {
          known.allow(object.metadata.name);
          if (type === secrets) rememberData(object, known);
          onObject(object);
          const line = `${JSON.stringify(redactObject(object, options))}\n`;
          if (text.length + line.length <= MAX_KIND_BYTES) text += line;
          else omitted++;
        }
        next = page.metadata.continue ?? '';
      } while (next);
    } catch (error) {
      // An add-on that was never enabled has no CRDs.
      if (!(isNotFound(error) && addonTypes.includes(type))) onGap(`${type.resource}: ${messageOf(error)}`);
    }
    if (omitted > 0) onGap(`${omitted} ${type.resource}, which are beyond the size limit`);
    if (text) files[fileNameOf(type, types)] = text;
  }
  return files;
}

function rememberData(secret: KubeObject, known: KnownValues): void {
  for (const encoded of Object.values('data' in secret && isJsonObject(secret.data) ? secret.data : {})) {
    known.add(String(encoded));
    known.add(Buffer.from(String(encoded), 'base64').toString());
  }
}

// Reads the source's objects for the restore, and remembers what the rest of the import needs of them.
import { persistentvolumeclaims, persistentvolumes, pods } from '../../../kube/api/core/v1.gen.ts';
import { claimNamesOf } from '../../../kube/api/helpers/persistent-volumes.ts';
import { isPodTerminal } from '../../../kube/api/helpers/pod-status.ts';
import { fieldOf, textAt } from '../../../kube/schema/json/fields.ts';
import type { JsonObject } from '../../../kube/schema/json/json.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { type ClaimName, claimKey } from '../model/request.ts';
import { isGenerated } from '../objects/leave-out.ts';
import { type ApiObject, asApiObject, isOfType, nameOf, objectsAt } from '../objects/objects.ts';
import { podSpecOf, resourceOf } from '../restore/workloads.ts';
import { componentOf, isFromK3sManifest, manifestNameOf } from './components.ts';
import { HELPER_LABEL } from './helper-pod.ts';
import { translate } from './translate.ts';

export interface ClaimUser {
  readonly pod: string;
  readonly node: string;
  readonly isRunning: boolean;
  /** The kind of its controller. */
  readonly controller: string | undefined;
}

export class Survey {
  /** As they are in the source. Their owners' ReplicaSets are not among them. */
  readonly workloads: ApiObject[] = [];
  /** Namespaces that the source needs to copy a volume: those of webhooks, storage drivers and network plugins. */
  readonly infrastructure = new Set(['kube-system']);
  /** The number of objects left out, by component. */
  readonly components = new Map<string, number>();
  /** The files in k3s' manifests directory that imported objects came from. */
  readonly manifests = new Set<string>();
  /** By the object's name in the source. */
  readonly notes = new Map<string, string>();
  readonly #users = new Map<string, ClaimUser[]>();
  readonly #claims = new Map<string, { readonly volume: string | undefined; readonly isBlock: boolean }>();
  readonly #volumes = new Map<string, 'nfs' | 'any node' | 'other'>();
  #nodes = 0;

  async *read(objects: AsyncIterable<JsonObject>, isStopping: boolean): AsyncIterable<JsonObject> {
    for await (const value of objects) {
      const source = asApiObject(value);
      if (source.metadata.labels?.[HELPER_LABEL]) continue;
      const component = isGenerated(source) ? undefined : componentOf(source);
      if (component) {
        if (source.kind === 'DaemonSet') this.infrastructure.add(source.metadata.namespace ?? '');
        this.components.set(component, (this.components.get(component) ?? 0) + 1);
        continue;
      }
      this.#record(source);
      const { object, note } = translate(source, isStopping);
      if (note) this.notes.set(nameOf(object), note);
      yield object;
    }
  }

  #record(object: ApiObject): void {
    const { namespace = '', name, ownerReferences } = object.metadata;
    if (object.kind === 'Node') this.#nodes++;
    if (namespace && isFromK3sManifest(object) && !isGenerated(object)) this.manifests.add(manifestNameOf(object));
    if (resourceOf(object) && !isGenerated(object)) this.workloads.push(object);
    const spec = podSpecOf(object);
    const usesHost = fieldOf(spec, 'hostNetwork') || objectsAt(spec, 'volumes').some((one) => one.hostPath);
    if (object.kind === 'DaemonSet' && usesHost) this.infrastructure.add(namespace);
    for (const client of [
      ...objectsAt(object, 'webhooks').map((one) => one.clientConfig),
      namespace ? undefined : object.spec,
      namespace ? undefined : fieldOf(object, 'spec', 'conversion', 'webhook', 'clientConfig'),
    ])
      this.infrastructure.add(textAt(client, 'service', 'namespace') ?? 'kube-system');
    if (isOfType(persistentvolumeclaims, object))
      this.#claims.set(claimKey({ namespace, name }), {
        volume: object.spec.volumeName,
        isBlock: object.spec.volumeMode === 'Block',
      });
    else if (isOfType(persistentvolumes, object)) {
      const { nfs, hostPath, nodeAffinity } = object.spec;
      this.#volumes.set(name, nfs ? 'nfs' : hostPath && !nodeAffinity ? 'any node' : 'other');
    } else if (isOfType(pods, object) && object.spec.nodeName) {
      const controller = ownerReferences?.find((one) => one.controller)?.kind;
      const user = { pod: name, node: object.spec.nodeName, isRunning: !isPodTerminal(object), controller };
      for (const claim of claimNamesOf(object))
        getOrCreate(this.#users, claimKey({ namespace, name: claim }), () => []).push(user);
    }
  }

  /** Running pods first. */
  usersOf(claim: ClaimName): ClaimUser[] {
    return (this.#users.get(claimKey(claim)) ?? []).toSorted((a, b) => Number(b.isRunning) - Number(a.isRunning));
  }

  /** Why the claim's data is not copied. An NFS volume is attached instead, unless the claim gets another name. */
  whyNotCopied(claim: ClaimName, isCopy: boolean): string | undefined {
    const { volume, isBlock } = this.#claims.get(claimKey(claim)) ?? {};
    if (!volume) return 'it has no volume in the source';
    if (isBlock) return 'block volumes are not copied';
    const type = this.#volumes.get(volume);
    if (type === 'nfs' && !isCopy) return 'its data is on an NFS server';
    if (type === 'any node' && this.#nodes > 1 && this.usersOf(claim).length === 0)
      return 'its hostPath volume names no node, and no pod shows which one has the data';
    return undefined;
  }
}

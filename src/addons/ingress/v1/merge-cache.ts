import { deepEqual } from '../../../kube/schema/json/equal.ts';
import type { Listener } from '../model/model.ts';
import type { Settings } from '../model/settings.ts';
import type { References } from '../model/source.ts';
import { recordedBindings } from './bindings.ts';
import type { WriteOrder } from './host-claims.ts';
import { type HostOwners, isSameRecord, recordedOwners } from './host-owners.ts';
import { type MergedIngresses, mergeIngresses } from './merge.ts';
import type { TranslatedIngress } from './translate-ingress.ts';

interface Entry {
  /** Compared by identity. */
  readonly objects: readonly unknown[];
  readonly settings: Settings;
  readonly bindings: readonly unknown[];
  readonly recorded: HostOwners;
  readonly merged: MergedIngresses;
}

/** Whether the record has these owners and no others. Rules without a host are never recorded. */
const confirms = (recorded: HostOwners, owners: HostOwners): boolean =>
  recorded.size === owners.size - Number(owners.has('')) &&
  recorded.entries().every(([host, owner]) => owners.get(host) === owner);

/**
 * Merges again only if the result may differ. It does not after a change of status or endpoints, or when the leader has
 * recorded the owners that the last merge chose: each of them wins again, and no further host is admitted.
 */
export class MergeCache {
  #last: Entry | undefined;

  merge(
    ingresses: readonly TranslatedIngress[],
    references: References,
    settings: Settings,
    gatewayListeners: readonly Listener[],
    writeOrder: WriteOrder,
  ): MergedIngresses {
    const name = ingresses.length > 0 ? settings.defaultCertificate : undefined;
    const objects = [name && references.secret(name.namespace, name.name), ...ingresses, ...gatewayListeners];
    const bindings = [...recordedBindings(references)];
    const recorded = recordedOwners(references);
    const last = this.#last;
    const isCurrent =
      last?.objects.length === objects.length &&
      last.objects.every((object, i) => object === objects[i]) &&
      deepEqual(last.settings, settings) &&
      deepEqual(last.bindings, bindings) &&
      (isSameRecord(last.recorded, recorded) || confirms(recorded, last.merged.owners));
    const merged = isCurrent
      ? last.merged
      : mergeIngresses(ingresses, references, settings, recorded, gatewayListeners, writeOrder);
    this.#last = { objects, settings, bindings, recorded, merged };
    return merged;
  }
}

import { hash } from 'node:crypto';
import { isNotFound } from '../../../kube/api/machinery/errors.ts';
import type { KubeObject, ResourceType } from '../../../kube/api/machinery/resource.ts';
import type { Client } from '../../../kube/client/client.ts';
import type { Informer, InformerDependencies } from '../../../kube/client/informer.ts';
import type { JsonObject } from '../../../kube/schema/json/json.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import {
  ADOPTING_ANNOTATION,
  HUB_LABEL,
  kindKey,
  PRESERVE_ANNOTATION,
  parseTemplateKey,
  TEMPLATE_ANNOTATION,
  TEMPLATE_GENERATION_ANNOTATION,
  TEMPLATE_UID_ANNOTATION,
  templateKey,
} from '../api/names.ts';
import { objectAt, valueAt } from '../templates/json-path.ts';
import { portableAnnotations } from '../templates/portable.ts';
import { hasVolumes, replicasOf } from '../templates/workload.ts';
import { isQueued } from './member-fields.ts';
import { reducedInformer } from './reduced-informer.ts';

/** What the hub remembers of an object in a member. */
export interface Copy {
  /** The hub made it from the template with the same key. */
  readonly owned: boolean;
  readonly uid: string;
  readonly generation: number | undefined;
  /** A hash of everything but status and bookkeeping, by which drift is noticed. */
  readonly content: string;
  readonly replicas: number | undefined;
  /** Set for a Service. */
  readonly clusterIPs: readonly string[] | undefined;
  readonly status: JsonObject | undefined;
  readonly hasVolumes: boolean;
  /** A StatefulSet's `persistentVolumeClaimRetentionPolicy`. */
  readonly retention: JsonObject | undefined;
  readonly preserve: boolean;
  readonly templateUid: string | undefined;
  /** Set for a StatefulSet; otherwise 0. */
  readonly templateGeneration: number;
  /** A queue in the member decides when it runs. */
  readonly queued: boolean;
  readonly deleting: boolean;
  /** Its earlier managers may still share the template's fields. */
  readonly adopting: boolean;
}

export function copyOf(type: ResourceType, object: KubeObject, hubId: string): Copy {
  const { apiVersion: _, kind: __, metadata, ...rest } = object;
  const { labels, annotations = {}, namespace, name } = metadata;
  const clusterIPs = valueAt(object, 'spec', 'clusterIPs');
  // The hub also creates namespaces without a template.
  const isCopy = type.kind === 'Namespace' || annotations[TEMPLATE_ANNOTATION] === templateKey(type, namespace, name);
  return {
    owned: isCopy && labels?.[HUB_LABEL] === hubId,
    uid: metadata.uid,
    generation: metadata.generation,
    content: hash(
      'sha1',
      JSON.stringify([labels, portableAnnotations(annotations), { ...rest, status: undefined }]),
      'base64',
    ),
    replicas: replicasOf(object),
    clusterIPs: Array.isArray(clusterIPs) ? clusterIPs.map(String) : undefined,
    status: objectAt(object, 'status'),
    hasVolumes: hasVolumes(kindKey(type), object),
    retention: type.group === 'apps' ? objectAt(object, 'spec', 'persistentVolumeClaimRetentionPolicy') : undefined,
    preserve: annotations[PRESERVE_ANNOTATION] === 'true',
    templateUid: annotations[TEMPLATE_UID_ANNOTATION],
    templateGeneration: Number(annotations[TEMPLATE_GENERATION_ANNOTATION] ?? 0),
    queued: isQueued({ ...object, kind: type.kind }),
    deleting: metadata.deletionTimestamp !== undefined,
    adopting: ADOPTING_ANNOTATION in annotations,
  };
}

/** How long a recovered member's nodes and controllers get to correct the status from before the outage. */
const STALE_STATUS_MS = 15_000;

interface Watch {
  readonly type: ResourceType;
  readonly informer: Informer<KubeObject & { readonly data?: Copy }>;
  /** Resolves after the first list, or its first failure. */
  readonly tried: Promise<void>;
  problem?: string;
  /** The member does not serve the kind. */
  absent?: boolean;
}

export interface CopiesOptions extends Pick<InformerDependencies, 'clock' | 'log'> {
  readonly client: Client;
  readonly hubId: string;
  /** The copy with this key was added, changed or deleted. */
  onChange(key: string): void;
  /** A kind was relisted, or its list failed. */
  onKindChange(kind: string): void;
}

/** Watches the objects that carry the hub's label in one member. */
export class Copies {
  readonly #options: CopiesOptions;
  readonly #watches = new Map<string, Watch>();
  readonly #informers = new Set<Watch['informer']>();
  #stale = { until: 0, uids: new Set<string | undefined>() };

  constructor(options: CopiesOptions) {
    this.#options = options;
  }

  watch(type: ResourceType): void {
    const old = this.#watches.get(kindKey(type));
    if (old?.type.version === type.version) return;
    this.#use(this.#open(type));
  }

  /** Relists every kind. After an outage the cache may still report replicas that no longer exist. */
  async refresh(): Promise<void> {
    await Promise.all(
      [...this.#watches.values()].map(async ({ type }) => {
        const next = this.#open(type);
        await next.tried;
        this.#use(next);
      }),
    );
  }

  /** The member has recovered from an outage, and its copies may report pods as Ready that are still restarting. */
  distrustStatus(): void {
    const uids = new Set(this.keys().map((key) => this.get(key)?.uid));
    this.#stale = { until: this.#options.clock.now() + STALE_STATUS_MS, uids };
  }

  /** The time from which the status of a copy can be trusted. */
  trustedFrom({ uid }: Copy): number {
    return this.#stale.uids.has(uid) ? this.#stale.until : 0;
  }

  /** The resource of a kind once its copies are known; a problem if they cannot be listed. */
  state(kind: string): { readonly type?: ResourceType; readonly problem?: string; readonly absent?: boolean } {
    const watch = this.#watches.get(kind);
    return watch?.informer.synced ? { type: watch.type } : { problem: watch?.problem, absent: watch?.absent };
  }

  get(key: string): Copy | undefined {
    const ref = parseTemplateKey(key);
    const copy = this.#watches.get(kindKey(ref))?.informer.store.get(ref.namespace, ref.name)?.data;
    return copy?.owned ? copy : undefined;
  }

  keys(): readonly string[] {
    return [...this.#watches.values()].flatMap(({ type, informer }) =>
      informer.store.list().map(({ metadata }) => templateKey(type, metadata.namespace, metadata.name)),
    );
  }

  stop(): void {
    for (const informer of this.#informers) informer.stop();
  }

  #use(watch: Watch): void {
    const kind = kindKey(watch.type);
    const old = this.#watches.get(kind)?.informer;
    old?.stop();
    if (old) this.#informers.delete(old);
    this.#watches.set(kind, watch);
    const { onChange, onKindChange } = this.#options;
    const notify = ({ metadata }: KubeObject) => onChange(templateKey(watch.type, metadata.namespace, metadata.name));
    watch.informer.addHandler({ onAdd: notify, onUpdate: notify, onDelete: notify });
    watch.informer.hasSynced.then(
      () => onKindChange(kind),
      () => {},
    );
  }

  #open(type: ResourceType): Watch {
    const { client, hubId, clock, log, onKindChange } = this.#options;
    const tried = Promise.withResolvers<void>();
    const onSyncError = (error: unknown) => {
      const before = watch.problem;
      watch.problem = `cannot list ${type.resource}: ${messageOf(error)}`;
      watch.absent = isNotFound(error);
      tried.resolve();
      if (watch.problem !== before) onKindChange(kindKey(type));
    };
    const selector = { labelSelector: `${HUB_LABEL}=${hubId}` };
    const informer = reducedInformer(client.resource(type), selector, { clock, log, onSyncError }, (object) =>
      copyOf(type, object, hubId),
    );
    const watch: Watch = { type, informer, tried: tried.promise };
    this.#informers.add(informer);
    informer.start();
    informer.hasSynced.then(tried.resolve, () => tried.resolve());
    return watch;
  }
}

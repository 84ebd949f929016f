import { isConflict, unlessNotFound } from '../../../api/errors.ts';
import type { ResourceType } from '../../../api/resource.ts';
import type { Client } from '../../../client/client.ts';
import { runController } from '../../../client/controller.ts';
import { WorkQueue } from '../../../client/work-queue.ts';
import type { Running } from '../../../component-base/component.ts';
import type { Clock } from '../../../utils/clock.ts';
import type { Logger } from '../../../utils/log.ts';
import { messageOf } from '../../../utils/message-of.ts';
import {
  FIELD_MANAGER,
  HUB_LABEL,
  kindKey,
  parseTemplateKey,
  RETAIN_REPLICAS_LABEL,
  TEMPLATE_ANNOTATION,
  TEMPLATE_UID_ANNOTATION,
} from '../api/names.ts';
import { objectAt, valueAt } from '../templates/json-path.ts';
import type { Rendered, Target } from '../templates/render.ts';
import { type Copies, type Copy, copyOf } from './copies.ts';
import type { MemberNamespaces } from './namespaces.ts';

/** Why a member should have no copy: the template goes to other clusters, to none any more, or is gone. */
type Absence = 'elsewhere' | 'unselected' | 'deleted';
/** "unknown": the hub has yet to decide. */
export type Wanted = Rendered | Absence | 'unknown';

export interface ApplierOptions {
  readonly name: string;
  readonly hubId: string;
  readonly client: Client;
  readonly copies: Copies;
  readonly namespaces: MemberNamespaces;
  readonly clock: Clock;
  readonly log: Logger;
  wanted(key: string): Wanted;
  isReachable(): boolean;
  /** The result of `progress` has changed for a key. */
  onProgress(key: string): void;
}

/** No object has it. An apply with it creates the object, or fails with a conflict if there is one. */
const CREATE_ONLY = String(Number.MAX_SAFE_INTEGER);
/** How long the watch may take to show the hub's own write. */
const CACHE_LAG_MS = 5_000;
/** Keeps a fight with a controller in the member slow. */
const DRIFT_INTERVAL_MS = 1_000;

const RETRY_MS = { first: 200, later: 5_000 };

/** Deleting one of these would delete objects in it that are not the hub's. */
export const containerKinds: ReadonlySet<string> = new Set([
  '/Namespace',
  'apiextensions.k8s.io/CustomResourceDefinition',
]);

/** Makes one member's copies match their targets. Each member has its own queue, so a slow one delays no other. */
export class Applier implements Running {
  readonly queue: WorkQueue;
  readonly #options: ApplierOptions;
  readonly #controller: Running;
  /** The last apply of each key: the target's hash, and the content that came of it. */
  readonly #applied = new Map<string, { readonly hash: string; readonly content: string; readonly at: number }>();
  readonly #problems = new Map<string, string>();

  constructor(options: ApplierOptions) {
    const { name, clock, log } = options;
    this.#options = options;
    this.queue = new WorkQueue({ name, clock });
    this.#controller = runController({
      name,
      queue: this.queue,
      workers: 8,
      log,
      reconcile: (key) => this.#reconcile(key),
    });
  }

  /** Whether the copy has the target's content, and if not, what stands in the way. */
  progress(key: string, target: Target): { readonly applied: boolean; readonly problem: string | undefined } {
    const last = this.#applied.get(key);
    const applied = last?.hash === target.hash && last.content === this.#options.copies.get(key)?.content;
    return { applied, problem: applied ? undefined : this.#problems.get(key) };
  }

  stop(): Promise<void> | void {
    return this.#controller.stop();
  }

  async #reconcile(key: string): Promise<void> {
    const { copies, isReachable, onProgress, log } = this.#options;
    const wanted = this.#options.wanted(key);
    if (wanted === 'unknown' || !isReachable()) return;
    const { type, problem: unlisted } = copies.state(kindKey(parseTemplateKey(key)));
    let problem = unlisted;
    try {
      if (type && typeof wanted === 'string') await this.#remove(key, type, wanted);
      else if (type && typeof wanted === 'object' && 'manifest' in wanted) await this.#apply(key, type, wanted);
    } catch (error) {
      problem = messageOf(error);
      if (problem !== this.#problems.get(key)) log.warn({ key, error: problem }, 'failed to update a copy, retrying');
      this.queue.addAfter(key, this.#problems.has(key) ? RETRY_MS.later : RETRY_MS.first);
    }
    if (problem === this.#problems.get(key)) return;
    if (problem === undefined) this.#problems.delete(key);
    else this.#problems.set(key, problem);
    onProgress(key);
  }

  async #apply(key: string, type: ResourceType, target: Target): Promise<void> {
    const { client, copies, namespaces, hubId, clock } = this.#options;
    const { namespace, name } = parseTemplateKey(key);
    const api = client.resource(type);
    let copy = copies.get(key);
    const last = this.#applied.get(key);
    if (namespace && target.podSecurity) await namespaces.prepare(namespace, kindKey(type), target.podSecurity);
    if (last?.hash === target.hash) {
      if (last.content === copy?.content) return;
      const lag = last.at + CACHE_LAG_MS - clock.now();
      if (!copy && lag > 0) return this.queue.addAfter(key, lag);
      this.queue.pause(key, DRIFT_INTERVAL_MS);
    }
    if (copy?.deleting) throw new Error('the copy is being deleted');
    if (copy && copy.templateUid !== valueAt(target.manifest, 'metadata', 'annotations', TEMPLATE_UID_ANNOTATION))
      return this.#delete(key, type, copy);
    if (!copy && target.finished) return;

    const write = () =>
      api.patch(
        namespace,
        name,
        { type: 'apply', body: bodyOf(target, copy) },
        { fieldManager: FIELD_MANAGER, force: true },
      );
    const result = await write().catch(async (error: unknown) => {
      if (copy || !isConflict(error)) throw error;
      copy = copyOf(type, await api.get(namespace, name), hubId);
      if (!copy.owned) throw new Error(`the member has its own ${type.kind} ${name}; delete or rename one of the two`);
      return write();
    });
    if (target.status)
      await api.patch(namespace, name, { type: 'merge', body: { status: target.status } }, { subresource: 'status' });
    const { content } = copyOf(type, result, hubId);
    this.#applied.set(key, { hash: target.hash, content, at: clock.now() });
    this.#options.onProgress(key);
    if (!copies.get(key)) this.queue.addAfter(key, CACHE_LAG_MS);
  }

  /** The copy has left the cache, so a missing one is no longer explained by lag. */
  forget(key: string): void {
    this.#applied.delete(key);
  }

  async #remove(key: string, type: ResourceType, why: Absence): Promise<void> {
    this.#applied.delete(key);
    const copy = this.#options.copies.get(key);
    const kind = kindKey(type);
    if (!copy || copy.deleting || containerKinds.has(kind)) return;
    // A volume outlasts a move, so that a workload that returns finds its data.
    if (why !== 'deleted' && (kind === '/PersistentVolumeClaim' || kind === '/PersistentVolume')) return;
    if (why === 'elsewhere' || !copy.preserve) return this.#delete(key, type, copy);
    const { namespace, name } = parseTemplateKey(key);
    const metadata = { uid: copy.uid, labels: { [HUB_LABEL]: null }, annotations: { [TEMPLATE_ANNOTATION]: null } };
    await this.#options.client
      .resource(type)
      .patch(namespace, name, { type: 'merge', body: { metadata } })
      .catch(unlessNotFound);
  }

  async #delete(key: string, type: ResourceType, { uid }: Copy): Promise<void> {
    const { namespace, name } = parseTemplateKey(key);
    const options = { preconditions: { uid }, propagationPolicy: 'Background' } as const;
    await this.#options.client.resource(type).delete(namespace, name, options).catch(unlessNotFound);
  }
}

/** The preconditions make sure that an object which is not the hub's is never overwritten, whatever the cache says. */
function bodyOf({ manifest }: Target, copy: Copy | undefined): object {
  const metadata = {
    ...objectAt(manifest, 'metadata'),
    ...(copy ? { uid: copy.uid } : { resourceVersion: CREATE_ONLY }),
  };
  const retains = copy?.replicas !== undefined && valueAt(metadata, 'labels', RETAIN_REPLICAS_LABEL) === 'true';
  return {
    ...manifest,
    metadata,
    ...(retains && { spec: { ...objectAt(manifest, 'spec'), replicas: copy.replicas } }),
  };
}

import { isConflict, isReason, unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import type { KubeObject, ResourceType } from '../../../kube/api/machinery/resource.ts';
import type { Client } from '../../../kube/client/client.ts';
import { runResyncedController } from '../../../kube/client/resync.ts';
import { WorkQueue } from '../../../kube/client/work-queue.ts';
import type { Running } from '../../../kube/component-base/component.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { Logger } from '../../../lib/log.ts';
import {
  FIELD_MANAGER,
  HUB_LABEL,
  kindKey,
  parseTemplateKey,
  RETAIN_REPLICAS_LABEL,
  TEMPLATE_ANNOTATION,
  TEMPLATE_UID_ANNOTATION,
} from '../api/names.ts';
import type { Cascade } from '../api/template-deletion.ts';
import { objectAt, valueAt } from '../templates/json-path.ts';
import type { Rendered, Target } from '../templates/render.ts';
import { runsOnce } from '../templates/workload.ts';
import type { Autoscalers } from './autoscalers.ts';
import { mustRetainClaims, retainingClaims } from './claim-retention.ts';
import { type Copies, type Copy, copyOf } from './copies.ts';
import { suspendRecord, withAutoscaledReplicas, withQueueFields } from './member-fields.ts';
import type { MemberNamespaces } from './namespaces.ts';
import { type Removal, removalStep } from './removal.ts';
import { dataProblem, finishTakeover, resumeTakeover, takeOver, takeoverProblem } from './takeover.ts';

/** "unknown": the hub has yet to decide, or knows nothing of the key. A copy is then left alone. */
export type Wanted = Rendered | Removal | 'unknown';

export interface ApplierOptions {
  readonly name: string;
  readonly hubId: string;
  readonly client: Client;
  readonly copies: Copies;
  readonly namespaces: MemberNamespaces;
  readonly autoscalers: Autoscalers;
  readonly clock: Clock;
  readonly log: Logger;
  wanted(key: string): Wanted;
  isReachable(): boolean;
  /** The result of `progress` has changed for a key. */
  onProgress(key: string): void;
}

/** A resourceVersion that no object has. An apply with it creates the object, or conflicts if one exists. */
const CREATE_ONLY = String(Number.MAX_SAFE_INTEGER);
/** How long the watch may take to show the hub's own write. */
const CACHE_LAG_MS = 5_000;
/** Rate-limits drift repair, in case a controller in the member keeps reverting it. */
const DRIFT_INTERVAL_MS = 1_000;

const RETRY_MS = { first: 200, later: 5_000 };

interface Applied {
  /** The hash of the target. */
  readonly hash: string;
  /** The copy's content hash after the apply. */
  readonly content: string;
  readonly at: number;
  readonly retainsClaims: boolean;
  readonly autoscaled: boolean;
}

/** Makes one member's copies match their targets. Each member has its own queue, so a slow one delays no other. */
export class Applier implements Running {
  readonly queue: WorkQueue;
  readonly #options: ApplierOptions;
  readonly #controller: Running;
  /** The last apply of each key. */
  readonly #applied = new Map<string, Applied>();
  readonly #applying = new Set<string>();
  readonly #problems = new Map<string, string>();

  constructor(options: ApplierOptions) {
    const { name, clock, log } = options;
    this.#options = options;
    this.queue = new WorkQueue({ name, clock });
    this.#controller = runResyncedController({
      name,
      queue: this.queue,
      workers: 8,
      grouped: true,
      clock,
      log,
      reconcile: (key) => this.#reconcile(key),
      isUnfinished: (key) => this.#isUnfinished(key),
    });
  }

  /** Whether the copy has the target's content, and if not, the error that prevents it. */
  progress(key: string, target: Target): { readonly applied: boolean; readonly problem: string | undefined } {
    const last = this.#applied.get(key);
    const applied = last?.hash === target.hash && last.content === this.#options.copies.get(key)?.content;
    return { applied, problem: applied ? undefined : this.#problems.get(key) };
  }

  /** Whether the hub has written a copy, or is writing one, which the cache may not show yet. */
  hasWritten(key: string): boolean {
    return this.#applying.has(key) || this.#applied.has(key);
  }

  stop(): Promise<void> | void {
    return this.#controller.stop();
  }

  #isUnfinished(key: string): boolean {
    const wanted = this.#options.wanted(key);
    if (wanted === 'unknown') return false;
    if ('action' in wanted) return this.#options.copies.get(key) !== undefined;
    return 'manifest' in wanted && !this.progress(key, wanted).applied;
  }

  async #reconcile(key: string): Promise<void> {
    const { copies, isReachable, onProgress, log } = this.#options;
    const wanted = this.#options.wanted(key);
    if (wanted === 'unknown' || !isReachable()) return;
    const { type, problem: unlisted, absent } = copies.state(kindKey(parseTemplateKey(key)));
    let problem = unlisted;
    try {
      if (type && 'action' in wanted) await this.#remove(key, type, wanted);
      else if (absent && 'action' in wanted) wanted.done?.();
      else if (type && 'manifest' in wanted && !wanted.paused) {
        this.#applying.add(key);
        await this.#apply(key, type, wanted).finally(() => this.#applying.delete(key));
      }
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
    const autoscaled = this.#options.autoscalers.scales(key);
    if (
      last?.hash === target.hash &&
      last.autoscaled === autoscaled &&
      (!last.retainsClaims || mustRetainClaims(target, copy))
    ) {
      if (last.content === copy?.content) return;
      const lag = last.at + CACHE_LAG_MS - clock.now();
      if (!copy && lag > 0) return this.queue.addAfter(key, lag);
      this.queue.pause(key, DRIFT_INTERVAL_MS);
    }
    if (copy?.deleting) throw new Error('the copy is being deleted');
    const templateUid = valueAt(target.manifest, 'metadata', 'annotations', TEMPLATE_UID_ANNOTATION);
    if (copy && target.recreate && copy.templateUid !== templateUid) return this.#delete(key, type, copy, 'Background');
    if (!copy && target.finished) return;
    if (copy?.replicas !== undefined && !this.#options.autoscalers.areKnown)
      throw new Error(
        'the member has not listed its HorizontalPodAutoscalers yet, whose replicas an update would reset',
      );

    const apply = (body: object, dryRun = false) =>
      api.patch(namespace, name, { type: 'apply', body }, { fieldManager: FIELD_MANAGER, force: true, dryRun });
    const write = async () => {
      if (copy && runsOnce(kindKey(type)) && copy.templateUid !== templateUid)
        throw new Error(`the member has another ${type.kind} of this name; see "skiff federation copies"`);
      if (copy?.adopting) await resumeTakeover(api, await api.get(namespace, name));
      let manifest = kindKey(type) === '/Namespace' ? await namespaces.tighten(name, target.manifest) : target.manifest;
      if (copy && (autoscaled || copy.queued)) {
        // The cache may lag behind the member's controller, whose change would then be reverted.
        const live = await api.get(namespace, name);
        if (autoscaled) manifest = withAutoscaledReplicas(manifest, live);
        if (copy.queued) manifest = withQueueFields(manifest, live);
        manifest = {
          ...manifest,
          metadata: { ...objectAt(manifest, 'metadata'), resourceVersion: live.metadata.resourceVersion },
        };
      }
      return finishTakeover(api, await apply(bodyOf({ ...target, manifest }, copy, suspendRecord(target.manifest))));
    };
    const adopt = async (object: KubeObject) => {
      const own = `the member has its own ${type.kind} ${name}`;
      if (!target.overwrite)
        throw new Error(`${own}; delete or rename one of the two, or see "skiff federation adopt"`);
      const problem =
        takeoverProblem(kindKey(type), object, hubId) ?? dataProblem(kindKey(type), object, target.manifest);
      if (problem) throw new Error(`${own}, which is not adopted: ${problem}`);
      // An object that cannot be updated must stay the member's, or deleting the template would delete it.
      await apply(bodyOf(target, copyOf(type, object, hubId)), true);
      return copyOf(type, await takeOver(api, object, hubId, String(templateUid)), hubId);
    };
    const result = await write().catch(async (error: unknown) => {
      if (copy && isConflict(error)) return write();
      if (copy && copy.templateUid !== templateUid && isReason(error, 'Invalid'))
        throw new Error(
          `${error.message}; the older copy is replaced only if you prune it, which deletes it with its data; see "skiff help federation prune"`,
        );
      if (copy || !isConflict(error)) throw error;
      const object = await api.get(namespace, name);
      copy = copyOf(type, object, hubId);
      if (!copy.owned) copy = await adopt(object);
      return write();
    });
    if (target.status)
      await api.patch(namespace, name, { type: 'merge', body: { status: target.status } }, { subresource: 'status' });
    const { content } = copyOf(type, result, hubId);
    this.#applied.set(key, {
      hash: target.hash,
      content,
      at: clock.now(),
      retainsClaims: mustRetainClaims(target, copy),
      autoscaled,
    });
    this.#options.onProgress(key);
    if (!copies.get(key)) this.queue.addAfter(key, CACHE_LAG_MS);
  }

  /** Call when the copy leaves the cache, so that its absence is no longer treated as cache lag. */
  forget(key: string): void {
    this.#applied.delete(key);
  }

  /** Performs one removal step. The resulting watch event triggers the next step, or the confirmation. */
  async #remove(key: string, type: ResourceType, removal: Removal): Promise<void> {
    const { client, copies, hubId } = this.#options;
    const { namespace, name } = parseTemplateKey(key);
    const api = client.resource(type);
    this.#applied.delete(key);
    let copy = copies.get(key);
    if (!copy && removal.done) {
      // The cache may not show the hub's last write yet.
      const object = await api.get(namespace, name).catch(unlessNotFound);
      copy = object && copyOf(type, object, hubId);
    }
    const step = copy?.owned ? removalStep(kindKey(type), copy, removal) : undefined;
    if (copy?.deleting && step === 'Foreground') return;
    if (!copy || !step || copy.deleting) {
      removal.done?.();
      // A new template of the same name may be waiting.
      if (removal.done) this.queue.add(key);
      return;
    }
    if (step !== 'release' && step !== 'stop') return this.#delete(key, type, copy, step);
    const { uid, retention } = copy;
    const body =
      step === 'stop'
        ? { metadata: { uid }, spec: { replicas: 0, ...(retention && retainingClaims()) } }
        : { metadata: { uid, labels: { [HUB_LABEL]: null }, annotations: { [TEMPLATE_ANNOTATION]: null } } };
    await api.patch(namespace, name, { type: 'merge', body }).catch(unlessNotFound);
  }

  async #delete(key: string, type: ResourceType, { uid }: Copy, propagationPolicy: Cascade): Promise<void> {
    const { namespace, name } = parseTemplateKey(key);
    const options = { preconditions: { uid }, propagationPolicy };
    await this.#options.client.resource(type).delete(namespace, name, options).catch(unlessNotFound);
  }
}

/** The preconditions make sure that an object which is not the hub's is never overwritten, whatever the cache says. */
function bodyOf(target: Target, copy: Copy | undefined, annotations: object = {}): object {
  const { manifest } = target;
  const metadata = {
    ...objectAt(manifest, 'metadata'),
    annotations: { ...objectAt(manifest, 'metadata', 'annotations'), ...annotations },
    ...(copy ? { uid: copy.uid } : { resourceVersion: CREATE_ONLY }),
  };
  const retains = copy?.replicas !== undefined && valueAt(metadata, 'labels', RETAIN_REPLICAS_LABEL) === 'true';
  if (retains) return { ...manifest, metadata, spec: { ...objectAt(manifest, 'spec'), replicas: copy.replicas } };
  if (!mustRetainClaims(target, copy)) return { ...manifest, metadata };
  return { ...manifest, metadata, spec: { ...objectAt(manifest, 'spec'), ...retainingClaims(manifest) } };
}

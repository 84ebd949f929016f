import { nodes, type Pod, pods } from '../../kube/api/core/v1.gen.ts';
import { isResizeDeferred, isResizeEvaluation, RESIZE_EVALUATED } from '../../kube/api/helpers/deferred-resize.ts';
import { isPodActive } from '../../kube/api/helpers/pod-status.ts';
import { isNotFound } from '../../kube/api/machinery/errors.ts';
import type { Client } from '../../kube/client/client.ts';
import { type RunningController, runController } from '../../kube/client/controller.ts';
import type { InformerFactory } from '../../kube/client/informer.ts';
import { keyOf, splitKey } from '../../kube/client/store.ts';
import { WorkQueue } from '../../kube/client/work-queue.ts';
import { formatTime } from '../../kube/schema/scalars/time.ts';
import type { Clock } from '../../lib/async/clock.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import type { Logger } from '../../lib/log.ts';
import type { Cache } from './cache/cache.ts';
import type { Cycle, CycleRunner } from './cycle-runner.ts';
import { resizeFit } from './framework/resize-fit.ts';
import type { Status } from './framework/status.ts';
import type { Framework } from './runtime/framework.ts';

export interface ResizePreemptionOptions {
  readonly client: Client;
  readonly informers: InformerFactory;
  readonly clock: Clock;
  readonly log: Logger;
  readonly cache: Cache;
  readonly cycles: CycleRunner;
  readonly profileOf: (pod: Pod) => Framework | undefined;
}

/** For what no event announces, such as a failed eviction or a withdrawn nomination. */
const RETRY_MS = 10_000;

const disabled: Status = {
  code: 'UnschedulableAndUnresolvable',
  plugin: 'DeferredPodScheduling',
  reasons: ['node had resize preemption disabled'],
};

/**
 * Preempts lower-priority pods on the node of a pod whose resize the kubelet has deferred, from 1.38. These pods are
 * bound, so they stay out of the scheduling queue. Create it after the handlers that update the cache.
 */
export class ResizePreemption {
  readonly #options: ResizePreemptionOptions;
  readonly #pods;
  readonly #queue: WorkQueue;
  /** By node and pod key: the last reason why the resize does not fit. */
  readonly #waiting = new Map<string, Map<string, string>>();
  readonly #removeHandlers: readonly (() => void)[];
  #worker: RunningController | undefined;

  constructor(options: ResizePreemptionOptions) {
    const { informers, clock } = options;
    this.#options = options;
    this.#queue = new WorkQueue({ name: 'resize-preemption', clock });
    this.#pods = informers.informer(pods).store;
    const changed = (pod: Pod) => this.#observe(pod, this.#waits(pod));
    this.#removeHandlers = [
      informers.informer(pods).addHandler({
        onAdd: changed,
        onUpdate: (_, pod) => changed(pod),
        onDelete: (pod) => this.#observe(pod, false),
      }),
      informers.informer(nodes).addHandler({ onUpdate: (_, node) => this.#retryOn(node.metadata.name) }),
    ];
  }

  /** Call once the cache is complete. */
  start(): void {
    const reconcile = (key: string) => this.#reconcile(key);
    const { log } = this.#options;
    this.#worker = runController({ name: 'resize-preemption', queue: this.#queue, workers: 1, log, reconcile });
  }

  async stop(): Promise<void> {
    for (const remove of this.#removeHandlers) remove();
    await this.#worker?.stop();
  }

  #waits(pod: Pod): boolean {
    const { status, metadata } = pod;
    return (
      isResizeDeferred(status) &&
      isPodActive(pod) &&
      !status.conditions?.some((one) => isResizeEvaluation(one) && one.observedGeneration === metadata.generation) &&
      this.#options.profileOf(pod)?.preemptsForResizes === true
    );
  }

  #observe(pod: Pod, waits: boolean): void {
    const { nodeName } = pod.spec;
    if (!nodeName || (!waits && !this.#waiting.has(nodeName))) return;
    const onNode = getOrCreate(this.#waiting, nodeName, () => new Map<string, string>());
    if (waits) getOrCreate(onNode, keyOf(pod), () => '');
    else onNode.delete(keyOf(pod));
    if (onNode.size === 0) this.#waiting.delete(nodeName);
    this.#retryOn(nodeName);
  }

  #retryOn(nodeName: string): void {
    for (const key of this.#waiting.get(nodeName)?.keys() ?? []) this.#queue.add(key);
  }

  async #reconcile(key: string): Promise<void> {
    const { client, clock, cycles } = this.#options;
    const fitting = await cycles.run(this.#makeRoom(key));
    if (!fitting) return;
    const { namespace = '', name, resourceVersion, generation } = fitting.metadata;
    const condition = {
      ...RESIZE_EVALUATED,
      status: 'True',
      observedGeneration: generation,
      lastTransitionTime: formatTime(clock.now()),
    };
    // The resource version keeps the condition off a pod whose resize the kubelet has allocated meanwhile.
    const body = { metadata: { resourceVersion }, status: { conditions: [condition] } };
    try {
      await client.resource(pods).patch(namespace, name, { type: 'strategic', body }, { subresource: 'status' });
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
  }

  /** Returns the pod if its resize fits. */
  *#makeRoom(key: string): Cycle<Pod | undefined> {
    const { cache, profileOf } = this.#options;
    const { namespace, name } = splitKey(key);
    const pod = this.#pods.get(namespace, name);
    const profile = pod && this.#waits(pod) && profileOf(pod);
    if (!pod || !profile) return undefined;
    const node = cache.node(pod.spec.nodeName ?? '');
    const info = node?.pods.get(pod.metadata.uid);
    this.#queue.addAfter(key, RETRY_MS);
    if (!node?.node || !info) return undefined;
    const refusal = resizeFit(info, node);
    const failure = node.node.spec.podPreemptionPolicy?.disableResizePreemption?.length ? disabled : refusal(node);
    if (!failure) return pod;
    const { message, room } = yield* profile.preemptForResize(info, node, failure, refusal);
    // The pod may have changed during a pause.
    if (this.#pods.get(namespace, name) !== pod) return undefined;
    room?.make();
    const onNode = this.#waiting.get(node.name);
    if (onNode?.get(key) !== message)
      profile.recorder.event(pod, 'Warning', 'FailedScheduling', message, { action: 'Scheduling' });
    onNode?.set(key, message);
    return undefined;
  }
}

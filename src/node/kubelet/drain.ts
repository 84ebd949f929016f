import type { Clock } from '../../lib/async/clock.ts';
import type { Logger } from '../../lib/log.ts';
import { type CriClient, ignoreNotFound } from '../container-runtime/cri/client.ts';
import type { RuntimePod } from './container/state.ts';
import { RuntimeCache, type RuntimeCacheOptions } from './runtime/cache.ts';
import { removeCheckSandboxes } from './runtime/check-sandbox.ts';
import { keepLayers } from './runtime/kept-layers.ts';
import { stopWithRecordedSignal } from './runtime/stop-signal.ts';

export type DrainClient = RuntimeCacheOptions['cri'] &
  Pick<CriClient, 'endpoint' | 'signalContainer' | 'stopContainer' | 'stopPodSandbox' | 'removePodSandbox'>;

export interface DrainOptions {
  /** The default is all pods. */
  readonly isOwn?: (pod: RuntimePod) => boolean;
  /** The kubelet's directory of pods. With it, containers with a control annotation keep their writable layers. */
  readonly podsDir?: string;
}

/** containerd fails a stop that races with the container's exit ("ttrpc: closed"), so failed pods are retried. */
const RETRY_DELAYS_MS = [100, 400, 1500, 3000];

/**
 * Stops and removes the runtime's pods. A pod that cannot be removed does not hold up the others; its error
 * is thrown after the last retry.
 */
export async function drainRuntime(
  cri: DrainClient,
  clock: Clock,
  graceSeconds: number,
  log: Logger,
  { isOwn, podsDir }: DrainOptions = {},
): Promise<void> {
  const cache = new RuntimeCache({ cri, clock, log, isOwn, onChange: () => {} });
  await cache.relist();
  const startedAt = clock.now();
  for (let attempt = 0; ; attempt++) {
    const graceLeft = Math.max(0, graceSeconds - Math.floor((clock.now() - startedAt) / 1000));
    const results = await Promise.allSettled([
      ...cache.pods().map((pod) => removePod(cri, pod, graceLeft, podsDir)),
      removeCheckSandboxes(cri),
    ]);
    const failure = results.find((result) => result.status === 'rejected');
    if (!failure) return;
    const delay = RETRY_DELAYS_MS[attempt];
    if (delay === undefined) throw failure.reason;
    await clock.sleep(delay);
    await cache.relist();
  }
}

export async function removePod(
  cri: DrainClient,
  pod: RuntimePod,
  graceSeconds: number,
  podsDir?: string,
): Promise<void> {
  const running = pod.containers.filter(({ state }) => state === 'running');
  await Promise.all(running.map((container) => stopWithRecordedSignal(cri, container, graceSeconds)));
  for (const { id } of pod.sandboxes) await cri.stopPodSandbox(id).catch(ignoreNotFound);
  // After a failure the stopped containers stay in the runtime, with their layers, as after a power cut.
  if (podsDir) await keepLayers(cri, podsDir, pod);
  for (const { id } of pod.sandboxes) await cri.removePodSandbox(id).catch(ignoreNotFound);
}

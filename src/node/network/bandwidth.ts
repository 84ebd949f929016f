import type { Pod } from '../../kube/api/core/v1.gen.ts';
import { annotationOf, DIRECTIONS, invalidRates, isAnnotated, parseRate } from '../../kube/api/helpers/bandwidth.ts';
import { isPodTerminal } from '../../kube/api/helpers/pod-status.ts';
import type { Informer } from '../../kube/client/informer.ts';
import type { EventRecorder } from '../../kube/client/recorder.ts';
import { SyncLoop } from '../../kube/client/sync-loop.ts';
import type { Clock } from '../../lib/async/clock.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import type { Logger } from '../../lib/log.ts';
import type { Run } from '../../lib/process/run.ts';
import { podLinks, readHostState } from '../dataplane/host-state.ts';
import type { KernelNames } from '../dataplane/names.ts';
import { runBatch } from './batch.ts';
import { type Bandwidth, planShaping, readQdiscs, shapingLinks } from './shaping.ts';

/** Why a pod's bandwidth annotations have no effect. */
function bandwidthProblems(pod: Pod): string[] {
  if (pod.spec.hostNetwork && isAnnotated(pod)) return ['Bandwidth annotations do not apply to hostNetwork pods'];
  return invalidRates(pod);
}

export interface BandwidthOptions {
  /** The node's pods. */
  readonly pods: Informer<Pod>;
  readonly names: KernelNames;
  readonly recorder: EventRecorder;
  readonly run: Run;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * Applies the annotations kubernetes.io/ingress-bandwidth and egress-bandwidth to the node's pods. The CNI bandwidth
 * plugin is not used: containerd gives it a burst of 512 MiB, and it cannot follow a changed annotation.
 */
export function startBandwidthLimits(options: BandwidthOptions): { resync(): void; stop(): Promise<void> } {
  const { pods, names, recorder, run } = options;
  /** An earlier agent may have left limits. */
  let shaping = true;
  const loop = new SyncLoop('pod bandwidth limits', options, async () => {
    if (!pods.synced) return;
    const host = await readHostState(run);
    const links = podLinks(host);
    const wanted = new Map<string, Bandwidth>();
    const owners = new Map<string, Pod>();
    for (const pod of pods.store.list()) {
      const link = pod.spec.hostNetwork || isPodTerminal(pod) ? undefined : links.get(pod.status.podIP ?? '');
      const [ingress, egress] = DIRECTIONS.map((one) => parseRate(annotationOf(pod, one)));
      if (!link) continue;
      wanted.set(link, { ingress, egress });
      owners.set(link, pod);
    }
    const limited = [...wanted.values()].some(({ ingress, egress }) => ingress || egress);
    if (limited || (shaping && wanted.size > 0) || shapingLinks(host, names).length > 0) {
      shaping = true;
      const plan = planShaping(host, await readQdiscs(run), wanted, names);
      const failures: string[] = [];
      for (const [program, commands] of [
        ['ip', plan.before],
        ['tc', plan.tc],
        ['ip', plan.after],
      ] as const) {
        await runBatch(run, program, commands).catch((error: unknown) =>
          failures.push(...messageOf(error).split('\n')),
        );
      }
      for (const [link, pod] of owners) {
        // A pod's veth and its ifb interface end in the same eight digits.
        const failure = failures.find((line) => line.includes(link.slice(-8)));
        if (failure) recorder.event(pod, 'Warning', 'FailedToLimitBandwidth', failure);
      }
      if (failures.length > 0) throw new Error(failures.join('; '));
    }
    shaping = limited;
  });
  const changed = (before: Pod | undefined, pod: Pod | undefined) => {
    if (!isAnnotated(before) && !isAnnotated(pod)) return;
    const edited = DIRECTIONS.some((one) => annotationOf(before, one) !== annotationOf(pod, one));
    if (edited || before?.status.podIP !== pod?.status.podIP) void loop.sync();
    if (!pod || !edited) return;
    for (const problem of bandwidthProblems(pod)) recorder.event(pod, 'Warning', 'InvalidBandwidth', problem);
  };
  const unsubscribe = pods.addHandler({
    onAdd: (pod) => changed(undefined, pod),
    onUpdate: changed,
    onDelete: (pod) => changed(pod, undefined),
  });
  pods.hasSynced.then(
    () => loop.sync(),
    () => options.log.debug('stopped before pods were listed'),
  );
  return {
    resync() {
      if (shaping) loop.syncSoon();
    },
    async stop() {
      unsubscribe();
      await loop.stop();
    },
  };
}

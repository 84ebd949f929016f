import type { Pod } from '../../kube/api/core/v1.gen.ts';
import type { ComponentManager } from '../../kube/component-base/component.ts';
import { podDescription } from './container/pod.ts';
import type { KubeletCore } from './core.ts';
import type { WorkerContext } from './pods/worker-context.ts';
import { parseManifest } from './static-pods/manifest.ts';
import { MirrorPods } from './static-pods/mirror-pods.ts';
import { manifestSources } from './static-pods/sources.ts';
import { StaticPods } from './static-pods/static-pods.ts';
import { nodeReference } from './util/node-reference.ts';

/** Runs also without a configured source, to remove the static and mirror pods of an earlier configuration. */
export function startStaticPods(manager: ComponentManager, core: KubeletCore, context: WorkerContext): void {
  const { options, clock, log, recorder, workers, statuses, podInformer, nodeInformer } = core;
  const {
    client,
    config,
    nodeName,
    prepareStaticPod: prepare = () => 'this kubelet does not run static pods',
  } = options;
  const reporter = (reason: string) => (problem: string) => {
    log.warn({ reason }, problem);
    recorder.event(nodeReference(nodeName), 'Warning', reason, problem);
  };
  const warn = (pod: Pod, message: string) => {
    log.warn({ pod: podDescription(pod) }, message);
    recorder.event(pod, 'Warning', 'ManifestPartlyIgnored', message);
  };
  const sources = manifestSources(config).map(
    (source) =>
      new StaticPods({
        source,
        clock,
        log,
        parse: (text) => parseManifest(text, { source: source.kind, nodeName, now: clock.now(), prepare, warn }),
        workers: {
          pods: () => workers.list().map(({ pod }) => pod),
          add: (pod) => workers.track(pod, context),
          remove: (uid) => workers.get(uid)?.remove(),
          removeOrphans: (isOrphan) => workers.removeOrphans(context, isOrphan),
          hasOrphans: async (isOrphan) => (await workers.untracked(context)).some(isOrphan),
        },
        report: reporter('InvalidStaticPod'),
        onChange: () => mirrors.wake(),
      }),
  );
  const mirrors: MirrorPods = new MirrorPods({
    client,
    nodeName,
    podInformer,
    nodeInformer,
    clock,
    log,
    staticPods: () => sources.flatMap((source) => source.pods()),
    stateOf(uid) {
      const worker = workers.get(uid);
      if (worker) return worker.evictable ? 'running' : 'ended';
      return sources.some((source) => source.mayHave(uid)) ? 'ended' : undefined;
    },
    onMirror(uid) {
      const worker = workers.get(uid);
      if (worker) statuses.observe(worker.pod);
    },
    report: reporter('FailedCreateMirrorPod'),
  });
  manager.add('mirror pods', mirrors).start();
  for (const source of sources) manager.add('static pods', source).start();
}

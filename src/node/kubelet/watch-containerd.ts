import type { ComponentManager } from '../../kube/component-base/component.ts';
import { idleShims } from '../container-runtime/containerd/idle-shims.ts';
import { LeakCollector } from '../container-runtime/containerd/leak-collector.ts';
import { stoppedShims } from '../container-runtime/containerd/lost-containers.ts';
import { orphanedLeases, restoreLeases } from '../container-runtime/containerd/orphaned-leases.ts';
import { orphanedNetns } from '../container-runtime/containerd/orphaned-netns.ts';
import { leasesOf, orphanedSnapshots } from '../container-runtime/containerd/orphaned-snapshots.ts';
import { orphanedTasks } from '../container-runtime/containerd/orphaned-tasks.ts';
import type { KubeletCore } from './core.ts';
import { nodeReference } from './util/node-reference.ts';

/** For the containerd that Skiff runs: records an event when it dies, and cleans up after it. */
export function watchContainerd(
  manager: ComponentManager,
  { runtime, recorder, options, clock, log }: KubeletCore,
): void {
  const { containerd } = runtime;
  if (!containerd) return;
  const { cniConfDir } = options.runtime;
  const leases = leasesOf(containerd.socket);
  const searches = [
    () => idleShims(containerd.socket, runtime.cri),
    async () => stoppedShims(containerd.socket),
    () => orphanedTasks(runtime.cri),
    () => orphanedNetns(containerd.netnsDir, runtime.cri),
    () => orphanedSnapshots(containerd.socket, leases),
    async () => (cniConfDir ? orphanedLeases(cniConfDir, runtime.cri) : []),
    async () => (cniConfDir ? restoreLeases(cniConfDir, runtime.cri).then(() => []) : []),
  ];
  const collector = new LeakCollector(searches, { clock, log });
  manager.add('leak collector', collector).start();
  containerd.onExit((how) => {
    const message = `containerd has stopped (${how}) and is being restarted; containers keep running`;
    recorder.event(nodeReference(options.nodeName), 'Warning', 'ContainerRuntimeExited', message);
    collector.start();
  });
}

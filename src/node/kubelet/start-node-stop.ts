import { basename } from 'node:path';
import type { ComponentManager } from '../../kube/component-base/component.ts';
import type { KubeletCore } from './core.ts';
import { removePod } from './drain.ts';
import type { WorkerContext } from './pods/worker-context.ts';
import { hasLogind, Logind } from './shutdown/logind.ts';
import { NodeStop } from './shutdown/node-stop.ts';
import { ShutdownStop } from './shutdown/shutdown-stop.ts';
import { shutdownStages } from './shutdown/stages.ts';
import { serveStopSocket } from './shutdown/stop-socket.ts';

/** Lets commands, and a shutdown of the host, stop the node's pods. */
export async function startNodeStop(
  manager: ComponentManager,
  { options, workers, cache, cri, podsDir, podInformer, clock, log }: KubeletCore,
  { terminator }: WorkerContext,
): Promise<void> {
  const { stopSocket, services = () => [] } = options;
  if (!stopSocket) return;
  const node = new NodeStop({
    workers,
    cache,
    terminator,
    services,
    log,
    remove: (pod) => removePod(cri, pod, 0, podsDir),
  });
  manager.add('stop socket', await serveStopSocket(stopSocket, () => node.pause(), options.runChecks));
  if (shutdownStages(options.config).length === 0 && hasLogind()) {
    const host = new Logind(basename(options.cgroupRoot), { clock, log });
    const shutdown = manager.add('shutdown delay', new ShutdownStop({ host, node, clock, log }));
    shutdown.start();
    // A pod's stage depends on Services, which may be created after it, so its later updates count too.
    const changed = () => shutdown.podsChanged();
    podInformer.addHandler({ onAdd: changed, onUpdate: changed });
  }
  // Last, so that it stops before the socket's connections close.
  manager.add('node stop', node);
}

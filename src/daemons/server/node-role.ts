import { CONTROL_PLANE_LABEL } from '../../kube/api/contracts/control-plane-label.ts';
import { type Node, nodes } from '../../kube/api/core/v1.gen.ts';
import type { Client } from '../../kube/client/client.ts';
import { runController } from '../../kube/client/controller.ts';
import type { InformerFactory } from '../../kube/client/informer.ts';
import { WorkQueue } from '../../kube/client/work-queue.ts';
import type { Running } from '../../kube/component-base/component.ts';
import type { Clock } from '../../lib/async/clock.ts';
import type { Logger } from '../../lib/log.ts';

export interface NodeRoleOptions {
  /** The node on this server's machine. */
  readonly nodeName: string;
  readonly client: Client;
  readonly informers: InformerFactory;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Gives the server's node the control-plane role, which NodeRestriction forbids a kubelet to take. Any value counts. */
export function keepControlPlaneRole({ nodeName, client, informers, clock, log }: NodeRoleOptions): Running {
  const name = 'control-plane-role';
  const queue = new WorkQueue({ name, clock });
  const informer = informers.informer(nodes);
  const lacksRole = (node: Node | undefined) =>
    node?.metadata.name === nodeName && node.metadata.labels?.[CONTROL_PLANE_LABEL] === undefined;
  const notify = (node: Node) => void (lacksRole(node) && queue.add(nodeName));
  const removeHandler = informer.addHandler({ onAdd: notify, onUpdate: (_, node) => notify(node) });
  const reconcile = async () => {
    if (!lacksRole(informer.store.get('', nodeName))) return;
    const body = { metadata: { labels: { [CONTROL_PLANE_LABEL]: '' } } };
    await client.resource(nodes).patch('', nodeName, { type: 'merge', body });
  };
  const controller = runController({ name, queue, workers: 1, log, reconcile });
  return {
    async stop() {
      removeHandler();
      await controller.stop();
    },
  };
}

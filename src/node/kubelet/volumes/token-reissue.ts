import { pendingReissue, TOKENS_REISSUED_ANNOTATION } from '../../../kube/api/contracts/token-reissue.ts';
import { type Node, nodes } from '../../../kube/api/core/v1.gen.ts';
import type { Client } from '../../../kube/client/client.ts';
import { runController } from '../../../kube/client/controller.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import { WorkQueue } from '../../../kube/client/work-queue.ts';
import type { Running } from '../../../kube/component-base/component.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import type { Logger } from '../../../lib/log.ts';
import type { VolumeManager } from './types.ts';

export interface TokenReissueOptions {
  readonly client: Client;
  /** Of this node only. */
  readonly nodeInformer: Informer<Node>;
  readonly volumes: Pick<VolumeManager, 'reissueTokens'>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Replaces the tokens of all pods when the Node asks for it, and confirms that there. */
export function answerTokenReissue({ client, nodeInformer, volumes, clock, log }: TokenReissueOptions): Running {
  const name = 'token-reissue';
  const queue = new WorkQueue({ name, clock });
  let reissued: string | undefined;
  const notify = (node: Node) => void (pendingReissue(node) && queue.add(node.metadata.name));
  const removeHandler = nodeInformer.addHandler({ onAdd: notify, onUpdate: (_, node) => notify(node) });
  const reconcile = async (nodeName: string) => {
    const node = nodeInformer.store.get('', nodeName);
    const request = node && pendingReissue(node);
    if (!request) return;
    if (request !== reissued) await volumes.reissueTokens();
    reissued = request;
    const body = { metadata: { annotations: { [TOKENS_REISSUED_ANNOTATION]: request } } };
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

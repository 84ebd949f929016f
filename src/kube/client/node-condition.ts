import type { Clock } from '../../lib/async/clock.ts';
import type { Logger } from '../../lib/log.ts';
import { type Node, nodes } from '../api/core/v1.gen.ts';
import { formatTime } from '../schema/scalars/time.ts';
import type { Client } from './client.ts';
import type { Informer } from './informer.ts';
import { SyncLoop } from './sync-loop.ts';

export const conditionMessage = (
  { conditions }: Pick<Node['status'], 'conditions'>,
  type: string,
): string | undefined => conditions?.find((one) => one.type === type && one.status === 'True')?.message;

/** Keeps a condition of the Node in line with the last `report`: a cause of failure, or undefined to remove it. */
export function startConditionReporter(
  { type, reason }: { readonly type: string; readonly reason: string },
  options: {
    readonly client: Client;
    readonly nodes: Informer<Node>;
    readonly nodeName: string;
    readonly clock: Clock;
    readonly log: Logger;
  },
): { report(message: string | undefined): void; stop(): Promise<void> } {
  const { client, nodeName, clock } = options;
  let wanted: { readonly message: string | undefined } | undefined;
  const loop = new SyncLoop(`the ${type} condition`, options, async () => {
    const node = options.nodes.store.get('', nodeName);
    if (!node || !wanted || conditionMessage(node.status, type) === wanted.message) return;
    const { message } = wanted;
    const lastTransitionTime = formatTime(clock.now());
    const change = message ? { status: 'True', reason, message, lastTransitionTime } : { $patch: 'delete' };
    const body = { status: { conditions: [{ type, ...change }] } };
    await client.resource(nodes).patch('', nodeName, { type: 'strategic', body }, { subresource: 'status' });
  });
  const onNode = ({ metadata }: Node) => {
    if (metadata.name === nodeName) void loop.sync();
  };
  const removeHandler = options.nodes.addHandler({ onAdd: onNode, onUpdate: onNode });
  return {
    report(message) {
      if (wanted && wanted.message === message) return;
      wanted = { message };
      void loop.sync();
    },
    stop() {
      removeHandler();
      return loop.stop();
    },
  };
}

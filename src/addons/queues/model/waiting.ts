import type { Admitter } from '../admission/admitter.ts';
import type { Option } from '../admission/flavors.ts';
import { reduced, slackOf } from '../admission/partial.ts';
import type { Queue } from '../admission/queue.ts';
import type { Cause } from '../admission/types.ts';
import { HOLDING_REASON } from '../api/workload-status.ts';
import { formatAmount } from './amounts.ts';

const MAX_DETAILS = 8;
const STOPPING = 'evicted workloads are still stopping';

/** Reasons that only the controller can know, so `skiff explain` takes them from the condition. */
export const NO_ROOM_REASON = 'NoRoomOnNodes';
export const CYCLE_REASON = 'PreemptionCycle';
export const BLOCKED: Cause = {
  reason: 'WaitingForPodsReady',
  message: 'blockAdmission is set, and the pods of an admitted workload are not ready yet',
};

const join = (details: readonly string[]): string => [...new Set(details)].slice(0, MAX_DETAILS).join('; ');

/** Why a workload in a queue has no quota. Without `live`, the text leaves out what changes with every admission. */
export function whyWaiting(admitter: Admitter, key: string, live = false): Cause | undefined {
  const queue = admitter.queueOf(key);
  if (!queue) return undefined;
  const { name, strict } = queue.config;
  const pending = (message: string) => ({ reason: 'Pending', message });
  if (queue.claims.has(key)) return pending(STOPPING);
  const shape = queue.shapeOf(key);
  if (!shape) return undefined;
  const slack = slackOf(shape.menu.podSets);
  const menu = slack > 0 ? queue.menuOf(reduced(shape.menu.podSets, slack)) : shape.menu;
  if (queue.inactive)
    return { reason: 'Inadmissible', message: `ClusterQueue ${name} is inactive: ${queue.inactive.message}` };
  const unmet = (test: (option: Option) => string[]) =>
    menu.choices.flatMap((options) => {
      const results = options.map(test);
      return results.every((result) => result.length > 0) ? results.flat() : [];
    });
  const never = [...menu.problems, ...unmet((option) => excesses(queue, option))];
  if (never.length > 0) return { reason: 'Inadmissible', message: join(never) };
  if (shape.refusal) return { reason: NO_ROOM_REASON, message: shape.refusal };
  if (shape.spares) {
    const message = `it has preempted Workload ${shape.spares} and was preempted as a result, so doing that again would form a cycle; change a priority or a quota, or wait for one of them to finish`;
    return { reason: CYCLE_REASON, message };
  }
  const lacking = join(unmet((option) => shortages(queue, option, live)));
  if (queue.blocked?.key === key && queue.blocked.holding)
    return { reason: HOLDING_REASON, message: join([lacking, 'freed quota is held for it'].filter(Boolean)) };
  const doubt = shape.entries.peek()?.doubt;
  if (lacking)
    return pending(
      doubt ? `${lacking}, and it preempts nothing. ${doubt[0]?.toUpperCase()}${doubt.slice(1)}` : lacking,
    );
  if (strict && queue.first()?.key !== key) return pending(`ClusterQueue ${name} is StrictFIFO, and others are ahead`);
  const { queues } = admitter.treeOf(queue);
  if (queues.some(({ blocked }) => blocked?.holding)) return pending('the free quota is held for a starving workload');
  if (queues.some(({ holders }) => holders.values().some(({ state }) => state === 'evicted'))) return pending(STOPPING);
  return pending(`ClusterQueue ${name} has not found flavors that fit all of it at once`);
}

function excesses({ node }: Queue, { usage }: Option): string[] {
  return usage.flatMap(({ flavor, resource, amount }) => {
    const account = node.account(flavor, resource);
    const [wanted, most] = [amount, account.maximum()].map((one) => formatAmount(resource, one));
    if (amount <= account.maximum()) return [];
    return `it requests ${wanted} ${resource}, but ${account.owner} can never have more than ${most} in flavor ${flavor}`;
  });
}

function shortages({ node }: Queue, { usage }: Option, live: boolean): string[] {
  return usage.flatMap(({ flavor, resource, amount }) => {
    const account = node.account(flavor, resource);
    const full = account.overflow('planned', amount);
    if (!full) return [];
    const available = live ? `, ${formatAmount(resource, account.available())} available` : '';
    return `insufficient ${resource} quota in flavor ${flavor} of ${full.owner} (${formatAmount(resource, amount)} requested${available})`;
  });
}

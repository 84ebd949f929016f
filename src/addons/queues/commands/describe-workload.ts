import { keyOf } from '../../../kube/client/store.ts';
import { Admitter } from '../admission/admitter.ts';
import type { Queue } from '../admission/queue.ts';
import { compareEntries, type Usage, type Waiting } from '../admission/types.ts';
import { SOURCE_ANNOTATION } from '../api/names.ts';
import type { Workload } from '../api/resources.ts';
import { awaitsChecks, conditionOf, isHolding, whyStopping } from '../api/workload-status.ts';
import { describeCheck } from '../model/admission-checks.ts';
import { formatAmount, formatShare } from '../model/amounts.ts';
import { configOf } from '../model/config.ts';
import { entryOf } from '../model/entries.ts';
import type { Setup } from '../model/setup.ts';
import { BLOCKED, CYCLE_REASON, NO_ROOM_REASON, whyWaiting } from '../model/waiting.ts';

export interface Explanation {
  readonly lines: readonly string[];
  /** The first row of each is its header. */
  readonly tables: readonly { readonly title: string; readonly rows: readonly (readonly string[])[] }[];
}

const MAX_ROWS = 10;

/** Rebuilds the admitter's view from the stored objects, and describes one workload in it. */
export function describeWorkload(
  title: string,
  workload: Workload,
  all: readonly Workload[],
  setup: Setup,
  now: number,
): Explanation {
  const textOnly = (...lines: string[]) => ({ lines, tables: [] });
  const entry = entryOf(workload, setup, now);
  const eviction = conditionOf(workload, 'Evicted');
  if (!entry) return textOnly(`${title} has finished: ${conditionOf(workload, 'Finished')?.reason}.`);
  if ('reason' in entry) return textOnly(`${title} is not in line: ${entry.message}.`);
  if ('usage' in entry) {
    if (entry.evicted)
      return textOnly(
        `${title} was evicted, and keeps its quota until its pods have stopped.`,
        `${whyStopping(workload)}.`,
      );
    if (awaitsChecks(workload))
      return textOnly(
        `${title} has quota in ClusterQueue ${entry.queue}, and waits for its admission checks.`,
        ...(workload.status?.admissionChecks ?? []).map((check) => `${describeCheck(check)}.`),
      );
    return textOnly(`${title} is admitted by ClusterQueue ${entry.queue}, with ${describeUsage(entry.usage)}.`);
  }

  const admitter = new Admitter(configOf(setup));
  const names = new Map<string, string>();
  for (const one of all) {
    const key = keyOf(one);
    const other = entryOf(one, setup, now);
    if (!other || 'reason' in other) continue;
    admitter.set(other);
    const source = one.metadata.annotations?.[SOURCE_ANNOTATION] ?? `workload/${one.metadata.name}`;
    names.set(key, source);
    const queue = admitter.queueOf(key);
    if (queue && isHolding(one)) queue.blocked = { key, holding: true };
  }
  admitter.chargeLeavers();
  const own = admitter.queueOf(entry.key);
  if (!own) return textOnly(`${title} is not in line.`);
  const { queues } = admitter.treeOf(own);
  const inOwn = own
    .waiting()
    .filter((other) => own.compare(other, entry) < 0)
    .sort(own.compare);
  const ahead = [
    ...queues.flatMap((queue) => (queue === own ? [] : rivalIn(queue, own))),
    ...inOwn.map((other) => ({ other, why: whyAhead(other, entry) })),
  ];
  const stopping = queues.flatMap(({ holders }) => [...holders.values()].filter(({ state }) => state === 'evicted'));
  const nameCells = ({ key, queue }: { key: string; queue: string }) => [
    key.split('/')[0] ?? '',
    names.get(key) ?? '',
    queue,
  ];
  const tables = [
    table(
      'Ahead of it',
      ['NAMESPACE', 'NAME', 'QUEUE', 'PRIORITY', 'REQUESTS', 'WAITING', 'WHY'],
      ahead,
      ({ other, why }) => [
        ...nameCells(other),
        String(other.priority),
        describeRequests(other),
        `${Math.max(0, Math.round((now - other.queuedAt) / 1000))}s`,
        why,
      ],
    ),
    table('Evicted and still stopping', ['NAMESPACE', 'NAME', 'QUEUE'], stopping, (holder) => nameCells(holder.entry)),
    table(
      'Shares',
      ['QUEUE', 'WEIGHT', 'SHARE', 'ADMITTED', 'WAITING', 'USED/NOMINAL'],
      byShare(queues, own),
      shareRow,
    ),
  ];
  const stored = conditionOf(workload, 'QuotaReserved');
  const why = [NO_ROOM_REASON, CYCLE_REASON, BLOCKED.reason].includes(stored?.reason ?? '')
    ? stored
    : whyWaiting(admitter, entry.key, true);
  const lines = [
    `${title} is number ${inOwn.length + 1} of ${own.waitingCount} in ClusterQueue ${entry.queue}, with priority ${entry.priority}.`,
    `It waits because: ${why?.message}.`,
    ...(eviction?.status === 'True' ? [`It ran before: ${eviction.message}.`] : []),
    ...(ahead.length === 0 ? ['Nothing is ahead of it.'] : []),
  ];
  return { lines, tables: tables.filter(({ rows }) => rows.length > 1) };
}

function whyAhead(other: Waiting, own: Waiting): string {
  if (compareEntries(other, own) > 0) return 'its LocalQueue has used less';
  return other.priority > own.priority ? 'higher priority' : 'older';
}

function table<T>(title: string, header: readonly string[], items: readonly T[], row: (item: T) => string[]) {
  const part = items.length > MAX_ROWS ? ` (${MAX_ROWS} of ${items.length})` : '';
  return { title: `${title}${part}:`, rows: [header, ...items.slice(0, MAX_ROWS).map(row)] };
}

/** The workload of another queue that gets freed quota first, if any. */
function rivalIn(queue: Queue, own: Queue): { other: Waiting; why: string }[] {
  const starving = queue.blocked && queue.get(queue.blocked.key);
  if (starving && 'podSets' in starving) return [{ other: starving, why: 'quota is held for it' }];
  const other = queue.inactive ? undefined : queue.first();
  const [theirs = 0, ours = 0] = [branchOf(queue, own), branchOf(own, queue)].map((node) => node?.share());
  return other && theirs < ours ? [{ other, why: `lower share: ${formatShare(theirs)}` }] : [];
}

/** The highest node above a queue that is not also above the other. */
const branchOf = ({ node }: Queue, other: Queue) => node.path.findLast((one) => !other.node.path.includes(one));

const byShare = (queues: readonly Queue[], own: Queue): Queue[] => [
  own,
  ...queues.filter((queue) => queue !== own).sort((a, b) => b.node.share() - a.node.share()),
];

function shareRow({ config, node, holders, waitingCount }: Queue): string[] {
  const usage = [...Map.groupBy(config.quotas, ({ resource }) => resource)].map(([resource, quotas]) => {
    const used = quotas.reduce((sum, { flavor }) => sum + node.account(flavor, resource).used.actual, 0);
    const nominal = quotas.reduce((sum, quota) => sum + quota.nominal, 0);
    return `${resource} ${formatAmount(resource, used)}/${formatAmount(resource, nominal)}`;
  });
  return [
    config.name,
    String(config.weight),
    formatShare(node.share()),
    String(holders.size),
    String(waitingCount),
    usage.join(', '),
  ];
}

const describeUsage = (usage: readonly Usage[]): string =>
  usage
    .map(({ flavor, resource, amount }) => `${formatAmount(resource, amount)} ${resource} of flavor ${flavor}`)
    .join(', ') || 'no resources';

function describeRequests({ podSets }: Waiting): string {
  const byResource = Map.groupBy(
    podSets.flatMap(({ amounts }) => Object.entries(amounts)),
    ([resource]) => resource,
  );
  return [...byResource]
    .map(
      ([resource, parts]) =>
        `${resource} ${formatAmount(
          resource,
          parts.reduce((sum, [, amount]) => sum + amount, 0),
        )}`,
    )
    .join(', ');
}

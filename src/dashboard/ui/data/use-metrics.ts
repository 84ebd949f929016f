import { type NodeMetrics, nodes, type PodMetrics, pods } from '../../../api/metrics/v1beta1.gen.ts';
import { query } from '../../../client/http/paths.ts';
import { type Amounts, amountsOf, sumAmounts } from '../../model/amounts.ts';
import { api, resourcePath, servesGroup } from './cluster.ts';
import { type Loaded, useAsync } from './use-async.ts';
import type { Filter } from './use-watch.ts';

export const METRICS_STEP_SECONDS = 15;

/** Metrics cannot be watched, so beyond this many objects polling them costs too much. */
export const MAX_POLLED_OBJECTS = 3000;

/** Current usage by "namespace/name", from metrics.k8s.io. Empty without a `kind`, or if the cluster serves no metrics. */
export function useMetrics(
  kind: 'Pod' | 'Node' | undefined,
  { namespace = '', ...selectors }: Filter = {},
): Loaded<ReadonlyMap<string, Amounts>> {
  const path =
    kind && servesGroup('metrics.k8s.io') && resourcePath(kind === 'Node' ? nodes : pods, namespace) + query(selectors);
  const load = async (signal: AbortSignal) => {
    const { items } = path ? await api<{ items?: (NodeMetrics | PodMetrics)[] | null }>(path, { signal }) : {};
    return new Map(
      items?.map((one) => {
        const usages = 'containers' in one ? one.containers.map(({ usage }) => usage) : [one.usage];
        return [`${one.metadata.namespace ?? ''}/${one.metadata.name}`, sumAmounts(usages.map(amountsOf))];
      }),
    );
  };
  return useAsync(load, [path], path ? METRICS_STEP_SECONDS * 1000 : undefined);
}

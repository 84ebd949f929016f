import { useMemo } from 'preact/hooks';
import type { PodHistory } from '../../../api/history/v1.gen.ts';
import { type NodeMetrics, nodes, type PodMetrics, pods } from '../../../api/metrics/v1beta1.gen.ts';
import { query } from '../../../client/http/paths.ts';
import { amountsOf, sumAmounts } from '../../model/amounts.ts';
import { type Sample, sampleOf, seconds, type Usage } from '../../model/usage.ts';
import { api, findResource, resourcePath, servesGroup } from '../data/cluster.ts';
import { type Loaded, useAsync } from '../data/use-async.ts';
import { fieldIs } from '../data/use-watch.ts';

export interface UsageTarget {
  readonly kind: 'cluster' | 'node' | 'namespace' | 'workload' | 'pod';
  readonly namespace: string;
  /** For a workload, "deployment.web". */
  readonly name: string;
  /** Selects a workload's pods. */
  readonly labelSelector?: string;
}

export const LIVE_STEP_SECONDS = 15;
const MAX_LIVE_SAMPLES = 240;

export const historyResource = ({ kind }: UsageTarget) => findResource(`${kind}histories.history.skiff.dev`);

/** Stored history. The value is undefined if the cluster keeps none. */
export function useHistory(target: UsageTarget, range: string): Loaded<Usage | undefined> {
  const resource = historyResource(target);
  const path = resource && resourcePath(resource, target.namespace, target.name) + query({ range });
  const load = async (signal: AbortSignal): Promise<Usage | undefined> => {
    if (!path) return undefined;
    const { start, end, stepSeconds, points = [], markers = [] } = await api<PodHistory>(path, { signal });
    return {
      from: seconds(start),
      to: seconds(end),
      step: stepSeconds,
      samples: points.map(sampleOf),
      markers: markers.map(({ time, type, reason, kind, name, message = '' }) => ({
        time: seconds(time),
        rollout: type === 'Rollout',
        title: `${reason} of ${kind} ${name}`,
        message,
      })),
    };
  };
  return useAsync(load, [path], LIVE_STEP_SECONDS * 1000);
}

/** Samples of metrics.k8s.io since the component was shown. There are none while nothing reports usage. */
export function useLiveUsage(target: UsageTarget | undefined): Loaded<readonly Sample[]> {
  const ofNodes = target?.kind === 'cluster' || target?.kind === 'node';
  const fieldSelector = target?.kind === 'node' || target?.kind === 'pod' ? fieldIs('metadata.name', target.name) : '';
  const path =
    target && servesGroup('metrics.k8s.io')
      ? resourcePath(ofNodes ? nodes : pods, target.namespace) +
        query({ fieldSelector, labelSelector: target.labelSelector })
      : undefined;
  const samples = useMemo((): Sample[] => [], [path]);
  const load = async (signal: AbortSignal) => {
    const { items = [] } = path ? await api<{ items?: (NodeMetrics | PodMetrics)[] }>(path, { signal }) : {};
    const usages = items.flatMap((one) => ('containers' in one ? one.containers.map(({ usage }) => usage) : one.usage));
    if (usages.length > 0) samples.push({ time: Date.now() / 1000, ...sumAmounts(usages.map(amountsOf)) });
    if (samples.length > MAX_LIVE_SAMPLES) samples.shift();
    return [...samples];
  };
  return useAsync(load, [path], LIVE_STEP_SECONDS * 1000);
}

import { useMemo } from 'preact/hooks';
import type { PodHistory } from '../../../api/history/v1.gen.ts';
import { query } from '../../../client/http/paths.ts';
import { sumAmounts } from '../../model/amounts.ts';
import { type Sample, sampleOf, seconds, type Usage } from '../../model/usage.ts';
import { api, findResource, resourcePath } from '../data/cluster.ts';
import { type Loaded, useAsync } from '../data/use-async.ts';
import { METRICS_STEP_SECONDS, useMetrics } from '../data/use-metrics.ts';
import { fieldIs } from '../data/use-watch.ts';

export interface UsageTarget {
  readonly kind: 'cluster' | 'node' | 'namespace' | 'workload' | 'pod';
  readonly namespace: string;
  /** For a workload, "deployment.web". */
  readonly name: string;
  /** Selects a workload's pods. */
  readonly labelSelector?: string;
}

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
  return useAsync(load, [path], METRICS_STEP_SECONDS * 1000);
}

/** Samples of metrics.k8s.io since the component was shown. There are none while nothing reports usage. */
export function useLiveUsage(target: UsageTarget | undefined): Loaded<readonly Sample[]> {
  const { kind, namespace, name = '', labelSelector } = target ?? {};
  const fieldSelector = kind === 'node' || kind === 'pod' ? fieldIs('metadata.name', name) : undefined;
  const measured = kind && (kind === 'cluster' || kind === 'node' ? 'Node' : 'Pod');
  const { value: usage, failure } = useMetrics(measured, { namespace, labelSelector, fieldSelector });
  const samples = useMemo((): Sample[] => [], [kind, namespace, name]);
  const value = useMemo(() => {
    if (usage?.size && !failure) samples.push({ time: Date.now() / 1000, ...sumAmounts([...usage.values()]) });
    if (samples.length > MAX_LIVE_SAMPLES) samples.shift();
    return usage && [...samples];
  }, [usage]);
  return { value, failure };
}

/** Parses a kubelet's /metrics/resource: https://kubernetes.io/docs/reference/instrumentation/node-metrics/ */
import type { Count, NodeCount } from './usage.ts';

type Field = 'cpuNanoseconds' | 'memoryBytes' | 'startedAt';

/** Each metric's target field and unit conversion factor. */
const fields: ReadonlyMap<string, readonly [of: 'container' | 'node', field: Field, factor: number]> = new Map([
  ['container_cpu_usage_seconds_total', ['container', 'cpuNanoseconds', 1e9]],
  ['container_memory_working_set_bytes', ['container', 'memoryBytes', 1]],
  ['container_start_time_seconds', ['container', 'startedAt', 1000]],
  ['node_cpu_usage_seconds_total', ['node', 'cpuNanoseconds', 1e9]],
  ['node_memory_working_set_bytes', ['node', 'memoryBytes', 1]],
] as const);

/** name{labels} value time */
const series = /^([a-z_]+)(?:\{(.*)\})? (\S+)(?: (\d+))?$/;
const label = /(container|namespace|pod)="([^"]*)"/g;

type Draft = { -readonly [K in keyof Count]?: Count[K] };

/** Parses a kubelet's Prometheus text response. `now` is used for samples without a timestamp. */
export function parseCounts(text: string, now: number): NodeCount {
  const node: Draft = {};
  const pods = new Map<string, Map<string, Draft>>();
  for (const line of text.split('\n')) {
    const [, name = '', labels = '', value, time] = series.exec(line) ?? [];
    const known = fields.get(name);
    if (!known) continue;
    const [of, field, factor] = known;
    const draft = of === 'node' ? node : containerOf(pods, labels);
    draft[field] = Math.round(Number(value) * factor);
    if (field !== 'startedAt') draft.time = time === undefined ? now : Number(time);
  }
  const whole = [...pods].map(([pod, containers]) => {
    const counts = [...containers].flatMap(([name, draft]) => (isWhole(draft) ? [[name, draft] as const] : []));
    return [pod, new Map(counts)] as const;
  });
  return { node: isWhole(node) ? node : undefined, pods: new Map(whole.filter(([, { size }]) => size > 0)) };
}

function containerOf(pods: Map<string, Map<string, Draft>>, labels: string): Draft {
  const {
    namespace = '',
    pod = '',
    container = '',
  } = Object.fromEntries([...labels.matchAll(label)].map(([, name = '', value = '']) => [name, value]));
  const key = `${namespace}/${pod}`;
  const containers = pods.get(key) ?? new Map<string, Draft>();
  pods.set(key, containers);
  const draft = containers.get(container) ?? {};
  containers.set(container, draft);
  return draft;
}

/** The kubelet still reports a start time for terminated containers. */
const isWhole = (draft: Draft): draft is Count =>
  draft.time !== undefined && draft.cpuNanoseconds !== undefined && draft.memoryBytes !== undefined;

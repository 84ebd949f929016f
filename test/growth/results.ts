/** What a run records, and what counts as a finding. */
import { type Cost, MAX_BACKGROUND_MS } from './meter.ts';

export const allVerbs = [
  'create',
  'update',
  'touch',
  'table',
  'protobuf',
  'yaml',
  'apply',
  'strategic',
  'merge',
  'json',
  'delete',
] as const;
export type Verb = (typeof allVerbs)[number];

export interface Step extends Cost {
  readonly verb: string;
  readonly status: number;
  readonly message: string | undefined;
  readonly responseBytes: number;
}

export interface Result {
  /** "v1/Pod.spec.tolerations:distinct". */
  readonly id: string;
  readonly size: number;
  /** At a tenth of `size`, and at `size`. */
  readonly small: readonly Step[];
  readonly large: readonly Step[];
  /** The worker crashed, hung or could not clean up. */
  readonly failure?: string;
}

export interface Options {
  readonly only: string;
  /** Cases that run whatever `only` and `sample` say. */
  readonly also?: string;
  readonly verbs: readonly Verb[];
  readonly addons: readonly string[];
  readonly items: number;
  readonly shard: readonly [index: number, of: number];
  /** How many cases to choose, by `seed`; 0 means all. */
  readonly sample: number;
  readonly seed: number;
  readonly counts: boolean;
  readonly idleMs: number | undefined;
  readonly done: readonly string[];
}

export type Progress = { readonly started: string } | { readonly result: Result } | { readonly finished: true };

const MAX_STALL_MS = 100;
const MAX_MEGABYTES = 200;
/** From 100 to 1,000 items n log n grows 15 times. Counts are exact; CPU times also grow with cache misses. */
const maxGrowth = { counts: 16, cpu: 25 };
/** Below this, in blocks or milliseconds, a ratio means nothing. */
const noise = { counts: 10_000, cpu: 40 };

export function findingsOf({ id, size, small, large, failure }: Result, unit: 'counts' | 'cpu'): string[] {
  if (failure) return [`${id}: ${failure}`];
  // The cost, at the small size, of the steps whose background work has not ended at the large one.
  let unfinished = 0;
  return large.flatMap((step) => {
    const before = small.find(({ verb }) => verb === step.verb);
    // Controllers run while a large request yields, and after a small one.
    const own = before ? before.request + before.background : Number.POSITIVE_INFINITY;
    const bases = { request: own, background: own + unfinished };
    unfinished = before && step.background >= MAX_BACKGROUND_MS ? bases.background : 0;
    const found: string[] = [];
    for (const phase of ['request', 'background'] as const) {
      const base = bases[phase];
      const stall = step[`${phase}Stall`];
      if (stall > MAX_STALL_MS) found.push(`${phase} stalls ${Math.round(stall)} ms`);
      if (step[phase] > noise[unit] && step[phase] > maxGrowth[unit] * Math.max(base, 1))
        found.push(`${phase} grows from ${Math.round(base)} to ${Math.round(step[phase])}`);
    }
    if (step.megabytes > MAX_MEGABYTES) found.push(`${Math.round(step.megabytes)} MB`);
    return found.length > 0 ? [`${id} x${size} ${step.verb} (${step.status}): ${found.join(', ')}`] : [];
  });
}

/** The lower cost of each step in two runs. A full garbage collection or a timer's work falls on either. */
export function lowerOf(first: Result, second: Result): Result {
  const lower = (steps: readonly Step[], again: readonly Step[]): Step[] =>
    steps.map((step, i) => {
      const least = (key: keyof Cost) => Math.min(step[key], (again[i] ?? step)[key]);
      return {
        ...step,
        request: least('request'),
        background: least('background'),
        requestStall: least('requestStall'),
        backgroundStall: least('backgroundStall'),
      };
    });
  return { ...first, small: lower(first.small, second.small), large: lower(first.large, second.large) };
}

export function summaryOf(results: readonly Result[]): string[] {
  const steps = results.flatMap(({ id, large }) => large.map((step) => ({ id, ...step })));
  const worst = (key: keyof Cost, unit: string): string => {
    const [step] = steps.toSorted((a, b) => b[key] - a[key]);
    return step ? `${Math.round(step[key])} ${unit} (${step.id} ${step.verb})` : 'none';
  };
  const accepted = results.filter(({ large }) => (large[0]?.status ?? 500) < 300).length;
  return [
    `${results.length} cases, ${accepted} of them accepted at full size; ${steps.length} requests at full size`,
    `longest stall in a request: ${worst('requestStall', 'ms')}`,
    `longest stall after a request: ${worst('backgroundStall', 'ms')}`,
    `most memory: ${worst('megabytes', 'MB')}`,
  ];
}

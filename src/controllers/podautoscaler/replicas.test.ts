import { describe, expect, it } from 'vitest';
import type { Pod } from '../../api/core/v1.gen.ts';
import { makePod } from '../../scheduler/testing.ts';
import { formatTime } from '../../schema/time.ts';
import { seededRandom } from '../../utils/seeded-random.ts';
import {
  averageValueRatio,
  type Measured,
  replicasForAverage,
  replicasForPods,
  replicasForValue,
  type Sample,
  utilizationRatio,
} from './replicas.ts';

const now = Date.UTC(2026, 0, 1, 12);
const tolerances = { down: 0.1, up: 0.1 };

/**
 * A pod's usage in milli-units, and its state if it is not long ready: `unready` since its start, `starting` (ready for
 * less than the sample window), `missing` (no sample), `pending`, `failed` or `going` (terminating).
 */
type Given = number | readonly [use: number, how: How];
type How = 'unready' | 'starting' | 'missing' | 'pending' | 'failed' | 'going';

function podOf(given: Given, index: number): { readonly pod: Pod; readonly sample: Sample | undefined } {
  const [use, how] = typeof given === 'number' ? [given, undefined] : given;
  const made = makePod({ name: `p${index}`, cpu: '1', memory: '1Gi' });
  const minutes = how === 'starting' ? 0.25 : 60;
  const status = {
    phase: how === 'pending' ? 'Pending' : how === 'failed' ? 'Failed' : 'Running',
    startTime: formatTime(now - minutes * 60_000),
    conditions: [
      {
        type: 'Ready',
        status: how === undefined || how === 'starting' ? 'True' : 'False',
        lastTransitionTime: formatTime(now - minutes * 60_000),
      },
    ],
  } as const;
  const metadata = { ...made.metadata, ...(how === 'going' && { deletionTimestamp: formatTime(now) }) };
  const measured = how !== 'missing' && how !== 'pending' && how !== 'failed';
  return {
    pod: { ...made, metadata, status: { ...made.status, ...status } },
    sample: measured ? { value: BigInt(use), time: now, window: 30_000 } : undefined,
  };
}

function measuredOf(given: readonly Given[], current: number, isCpu: boolean): Measured {
  const all = given.map(podOf);
  const samples = new Map(all.flatMap(({ pod, sample }) => (sample ? [[pod.metadata.name, sample] as const] : [])));
  return { pods: all.map(({ pod }) => pod), samples, isCpu, current, tolerances, now };
}

/** Each pod requests a core. */
function utilization(given: readonly Given[], target: number, current = given.length) {
  const measured = measuredOf(given, current, true);
  return replicasForPods(measured, () => utilizationRatio(target, measured.pods, 'cpu'));
}
const usage = (given: readonly Given[], target: number, current = given.length) =>
  replicasForPods(measuredOf(given, current, false), () => averageValueRatio(BigInt(target)));

describe('Utilization target', () => {
  const cases: Record<
    string,
    [pods: Given[], target: number, replicas: number, utilization: number, current?: number]
  > = {
    'more is used: more pods': [[300, 500, 700], 30, 5, 50],
    'an unready pod is taken to use nothing': [[[300, 'unready'], 500, 700], 30, 4, 60],
    'so is one whose start was measured': [[[300, 'starting'], 500, 700], 30, 4, 60],
    'unready pods may leave nothing of the change': [[400, [500, 'unready'], [700, 'unready']], 30, 3, 40],
    'failed pods do not count': [[500, 700, [0, 'failed'], [0, 'failed']], 30, 4, 60, 2],
    'nor those that go': [[500, 700, [0, 'going'], [0, 'going']], 30, 4, 60, 2],
    'less is used: fewer pods': [[100, 300, 500, 250, 250], 50, 3, 28],
    'unready pods go too when less is used': [[100, 300, 500, [250, 'unready'], [250, 'unready']], 50, 2, 30],
    'pods that wait for a node do not use anything': [
      [100, [0, 'pending'], [0, 'pending'], [0, 'pending'], [0, 'pending']],
      50,
      1,
      10,
    ],
    'a tenth more or less is left alone': [[1000, 1040], 100, 2, 102],
    'a missing pod is taken to use all it requests when there are to be fewer': [[100, 100, [0, 'missing']], 50, 3, 10],
    'and nothing when there are to be more': [[900, 900, [0, 'missing']], 50, 4, 90],
    'or the target, where that is more than all': [[1000, [0, 'missing']], 200, 2, 100],
    'missing and unready pods at once': [[1000, [0, 'missing'], [0, 'unready']], 50, 3, 100],
  };
  for (const [what, [pods, target, replicas, percent, current]] of Object.entries(cases)) {
    it(what, () => {
      expect(utilization(pods, target, current)).toMatchObject({ replicas, utilization: percent });
    });
  }

  it('reports the average usage in milli-units', () => {
    expect(utilization([300, 500, 701], 30).usage).toBe(500n);
  });

  it.each([
    [[] as Given[], 'no pods returned by selector while calculating replica count'],
    [[[100, 'unready']] as Given[], 'did not receive metrics for targeted pods (pods might be unready)'],
  ])('throws without usable metrics: %j', (pods, message) => {
    expect(() => utilization(pods, 50)).toThrow(message);
  });

  it('throws for a missing request or container', () => {
    const { pods } = measuredOf([100], 1, true);
    expect(() => utilizationRatio(50, pods, 'nvidia.com/gpu')).toThrow(
      'missing request for nvidia.com/gpu in container c of Pod p0',
    );
    expect(() => utilizationRatio(50, pods, 'cpu', 'other')).toThrow('container other not found in Pod p0');
  });

  it('uses pod-level requests unless a container is named', () => {
    const { pods } = measuredOf([100], 1, true);
    const whole = pods.map((pod) => ({ ...pod, spec: { ...pod.spec, resources: { requests: { cpu: '200m' } } } }));
    expect(utilizationRatio(50, whole, 'cpu').read(new Map([['p0', 100n]])).utilization).toBe(50);
    expect(utilizationRatio(50, whole, 'cpu', 'c').read(new Map([['p0', 100n]])).utilization).toBe(10);
  });
});

describe('AverageValue target of a per-pod metric', () => {
  const cases: Record<string, [pods: Given[], target: number, replicas: number, usage: bigint]> = {
    'more than wanted': [[20_000, 10_000, 30_000], 15_000, 4, 20_000n],
    'unready pods count, unless it is CPU time': [[50_000, 10_000, [30_000, 'unready']], 15_000, 6, 30_000n],
    'less than wanted': [[12_000, 12_000, 12_000, 12_000, 12_000], 20_000, 3, 12_000n],
    'a missing pod has what is wanted when there are to be fewer': [[1000, 1000, 1000, [0, 'missing']], 4000, 2, 1000n],
    'and nothing when there are to be more': [[8000, 8000, [0, 'missing']], 4000, 4, 8000n],
  };
  for (const [what, [pods, target, replicas, average]] of Object.entries(cases)) {
    it(what, () => {
      expect(usage(pods, target)).toEqual({ replicas, usage: average });
    });
  }
});

describe('object and external metrics', () => {
  const about = (given: readonly Given[]) => ({ ...measuredOf(given, given.length, false) });

  it('a Value target scales the number of ready pods', () => {
    expect(replicasForValue(20_000n, 15_000n, about([0, 0, 0])).replicas).toBe(4);
    expect(replicasForValue(50_000n, 10_000n, about([0, [0, 'unready'], [0, 'unready']])).replicas).toBe(5);
    expect(replicasForValue(8600n, 14_334n, about([0, 0, 0, 0, 0])).replicas).toBe(3);
    expect(replicasForValue(10_900n, 10_000n, about([0, 0, 0])).replicas).toBe(3);
  });

  it('an AverageValue target divides the metric among the pods', () => {
    expect(replicasForAverage(20_000n, 5000n, 3, tolerances)).toEqual({ replicas: 4, usage: 6667n });
    expect(replicasForAverage(8600n, 2150n, 3, tolerances)).toEqual({ replicas: 4, usage: 2867n });
    expect(replicasForAverage(8600n, 2867n, 5, tolerances)).toEqual({ replicas: 3, usage: 1720n });
    expect(replicasForAverage(6000n, 2000n, 0, tolerances)).toEqual({ replicas: 3, usage: 6000n });
  });
});

/** An independent implementation of the documented algorithm, including unready pods and missing metrics. */
function plain(given: readonly Given[], target: number): number {
  const current = given.length;
  const use = (how: How | undefined, amount: number, assumed: number) =>
    how === 'unready' || how === 'missing' ? assumed : amount;
  const all = given.map((one) => (typeof one === 'number' ? ([one, undefined] as const) : one));
  const sure = all.filter(([, how]) => how === undefined);
  const ratioOf = (amounts: readonly number[]) =>
    Math.floor((amounts.reduce((a, b) => a + b, 0) * 100) / (amounts.length * 1000)) / target;
  const close = (ratio: number) => ratio >= 0.9 && ratio <= 1.1;
  const first = ratioOf(sure.map(([amount]) => amount));
  const missing = all.some(([, how]) => how === 'missing');
  const unready = all.some(([, how]) => how === 'unready');
  if (!missing && !(unready && first > 1)) return close(first) ? current : Math.ceil(first * sure.length);
  const counted = first > 1 ? all : all.filter(([, how]) => how !== 'unready');
  const assumed = first > 1 ? 0 : Math.max(1000, target * 10);
  if (first === 1) return current;
  const second = ratioOf(counted.map(([amount, how]) => use(how, amount, assumed)));
  const wanted = Math.ceil(second * counted.length);
  if (close(second) || first > 1 !== second > 1 || (second > 1 ? wanted < current : wanted > current)) return current;
  return wanted;
}

it('matches the documented algorithm for random samples', () => {
  const random = seededRandom(7);
  for (let round = 0; round < 2000; round++) {
    const pods = Array.from({ length: 1 + Math.floor(random() * 12) }, (_, i): Given => {
      const amount = Math.floor(random() * 2000);
      const lot = i === 0 ? 1 : random();
      return lot < 0.15 ? [amount, 'unready'] : lot < 0.3 ? [amount, 'missing'] : amount;
    });
    const target = 1 + Math.floor(random() * 150);
    expect(utilization(pods, target).replicas, JSON.stringify({ pods, target })).toBe(plain(pods, target));
  }
});

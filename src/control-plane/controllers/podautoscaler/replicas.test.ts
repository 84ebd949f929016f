import { describe, expect, it } from 'vitest';
import { testSeed } from '../../../../test/support/seed.ts';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { formatTime } from '../../../kube/schema/scalars/time.ts';
import { seededRandom } from '../../../lib/seeded-random.ts';
import { makePod } from '../../scheduler/fixtures.testing.ts';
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
    'scales up': [[640, 820, 460, 880], 40, 7, 70],
    'an unready pod counts as idle when scaling up': [[[950, 'unready'], 820, 760, 880], 40, 7, 82],
    'a starting pod counts as idle when scaling up': [[[950, 'starting'], 820, 760, 880], 40, 7, 82],
    'unready pods can cancel a scale-up': [[720, [900, 'unready'], [900, 'unready']], 60, 3, 72],
    'ignores failed pods': [[880, 920, 860, [0, 'failed'], [0, 'failed'], [0, 'failed']], 45, 6, 88, 3],
    'ignores terminating pods': [[880, 920, 860, [0, 'going'], [0, 'going'], [0, 'going']], 45, 6, 88, 3],
    'scales down': [[120, 340, 260, 180, 90, 210], 55, 3, 20],
    'ignores unready pods when scaling down': [[120, 340, 260, [800, 'unready']], 55, 2, 24],
    'ignores pending pods when scaling down': [[170, 230, [0, 'pending'], [0, 'pending']], 55, 1, 20],
    'does not scale within the tolerance': [[630, 660, 690], 61, 3, 66],
    'a missing metric counts as the request when scaling down': [[150, 90, 120, 60, [0, 'missing']], 45, 4, 10],
    'a missing metric counts as idle when scaling up': [[960, 880, 920, [0, 'missing']], 35, 8, 92],
    'a missing metric counts as a target above 100%': [[400, 500, 300, [0, 'missing'], [0, 'missing']], 180, 3, 40],
    'missing metrics and unready pods both dampen a scale-up': [[930, 870, [0, 'missing'], [0, 'unready']], 44, 4, 90],
  };
  for (const [what, [pods, target, replicas, percent, current]] of Object.entries(cases)) {
    it(what, () => {
      expect(utilization(pods, target, current)).toMatchObject({ replicas, utilization: percent });
    });
  }

  it('reports the average usage in milli-units', () => {
    expect(utilization([210, 480, 334], 40).usage).toBe(341n);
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
    const heavy = whole.map((one) => ({ ...one, spec: { ...one.spec, overhead: { cpu: '200m' } } }));
    const percentIn = (minor: 37 | 38) =>
      utilizationRatio(50, heavy, 'cpu', undefined, minor).read(new Map([['p0', 100n]])).utilization;
    expect([percentIn(37), percentIn(38)]).toEqual([25, 50]);
    expect(utilizationRatio(50, whole, 'cpu', 'c').read(new Map([['p0', 100n]])).utilization).toBe(10);
  });
});

describe('AverageValue target of a per-pod metric', () => {
  const cases: Record<string, [pods: Given[], target: number, replicas: number, usage: bigint]> = {
    'scales up': [[7400, 9100, 6300, 8400], 4500, 7, 7800n],
    'counts unready pods for metrics other than CPU': [[7400, 9100, [13_500, 'unready']], 4500, 7, 10_000n],
    'scales down': [[1300, 900, 1700, 1100, 800, 1400], 3200, 3, 1200n],
    'a missing metric counts as the target when scaling down': [[700, 500, 600, 800, [0, 'missing']], 2400, 3, 650n],
    'a missing metric counts as zero when scaling up': [[9300, 8700, 9600, [0, 'missing']], 3100, 9, 9200n],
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
    expect(replicasForValue(4700n, 2900n, about([0, 0, 0, 0])).replicas).toBe(7);
    expect(replicasForValue(7700n, 2200n, about([0, 0, [0, 'unready']])).replicas).toBe(7);
    expect(replicasForValue(1900n, 5300n, about([0, 0, 0, 0, 0, 0, 0])).replicas).toBe(3);
    expect(replicasForValue(4560n, 4200n, about([0, 0, 0, 0])).replicas).toBe(4);
  });

  it('an AverageValue target divides the metric among the pods', () => {
    expect(replicasForAverage(9100n, 1700n, 4, tolerances)).toEqual({ replicas: 6, usage: 2275n });
    expect(replicasForAverage(9100n, 2200n, 4, tolerances)).toEqual({ replicas: 4, usage: 2275n });
    expect(replicasForAverage(5000n, 1900n, 7, tolerances)).toEqual({ replicas: 3, usage: 715n });
    expect(replicasForAverage(7300n, 2500n, 0, tolerances)).toEqual({ replicas: 3, usage: 7300n });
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
  const random = seededRandom(testSeed(7));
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

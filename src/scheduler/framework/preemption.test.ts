import { expect, test } from 'vitest';
import type { Pod } from '../../api/core/v1.gen.ts';
import { model } from '../../api/model.ts';
import type { PodDisruptionBudget } from '../../api/policy/v1.gen.ts';
import { decodeKind } from '../../schema/decode.ts';
import { atOnce } from '../../utils/turns.ts';
import { Cache } from '../cache/cache.ts';
import { podInfo } from '../model/pod-info.ts';
import { compileProfile, nodeFilterFor } from '../runtime/schedule-pod.ts';
import { makeNode, makePod, nodeProfile } from '../testing.ts';
import { bestCandidate, findCandidates } from './preemption.ts';

const profile = compileProfile(nodeProfile());

/** "a-10-1000": on node a, of priority 10, wants 1000 thousandths of a core; ".../3" started three seconds after 2026 did. */
function runningPod(text: string): Pod {
  const [what = '', second = '0'] = text.split('/');
  const [nodeName, priority, cpu] = what.split('_');
  const pod = makePod({ name: text, nodeName, priority: Number(priority), cpu: `${cpu}m`, labels: { name: what } });
  const startTime = new Date(Date.UTC(2026, 0, 1, 0, 0, Number(second))).toISOString();
  return { ...pod, status: { ...pod.status, startTime } };
}

function budget(name: string, disruptionsAllowed: number): PodDisruptionBudget {
  const schema = model.kind('policy', 'v1', 'PodDisruptionBudget');
  if (!schema) throw new Error('there are no budgets');
  const value = {
    metadata: { name, namespace: 'default' },
    spec: { selector: { matchLabels: { name } } },
    status: { disruptionsAllowed },
  };
  // Decoded over the kind's schema.
  return decodeKind(schema, { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget' }, value, { defaults: true })
    .object as unknown as PodDisruptionBudget;
}

function preempt(
  running: readonly string[],
  wanted: { priority: number; cpu: string },
  budgets: PodDisruptionBudget[] = [],
) {
  const cache = new Cache();
  for (const name of new Set(running.map((text) => text.split('_')[0] ?? ''))) {
    cache.setNode(makeNode({ name, cpu: '1' }));
  }
  for (const text of running) cache.setPod(runningPod(text));
  const before = cache.nodes.map((node) => [node.name, node.requested.milliCpu, node.pods.size]);
  const pod = podInfo(makePod(wanted));
  const { candidates, reasons } = atOnce(
    findCandidates({
      pod,
      nodes: cache.nodes,
      candidates: 100,
      refusal: nodeFilterFor(profile, pod, cache.nodes),
      budgets,
      random: () => 0,
    }),
  );
  const found = bestCandidate(candidates) ?? reasons;
  // Whatever was tried, everybody is where they were.
  expect(cache.nodes.map((node) => [node.name, node.requested.milliCpu, node.pods.size])).toEqual(before);
  if ('victims' in found) return found.victims.map((victim) => victim.pod.metadata.name);
  return Object.fromEntries(found);
}

test.each([
  ['the least important pod that is enough', ['a_1_500', 'a_2_500'], { priority: 9, cpu: '500m' }, ['a_1_500']],
  ['all that are needed', ['a_1_500', 'a_2_500'], { priority: 9, cpu: '1' }, ['a_2_500', 'a_1_500']],
  [
    'the node whose most important victim matters least',
    ['a_5_1000', 'b_3_1000'],
    { priority: 9, cpu: '1' },
    ['b_3_1000'],
  ],
  ['the node with fewer victims', ['a_3_500', 'a_3_500/1', 'b_3_1000'], { priority: 9, cpu: '1' }, ['b_3_1000']],
  ['who started last', ['a_3_1000/1', 'b_3_1000/5', 'c_3_1000/2'], { priority: 9, cpu: '1' }, ['b_3_1000/5']],
  ['on one node who started last', ['a_3_500/1', 'a_3_500/5'], { priority: 9, cpu: '500m' }, ['a_3_500/5']],
] as const)('takes the place of %s', (_, running, wanted, victims) => {
  expect(preempt(running, wanted)).toEqual(victims);
});

test('nobody of the same priority, and nobody where that is not enough', () => {
  expect(preempt(['a_9_1000', 'b_8_200', 'b_9_800'], { priority: 9, cpu: '1' })).toEqual({
    'No preemption victims found for incoming pod': 1,
    'Insufficient cpu': 1,
  });
});

test('breaks a disruption budget only where there is no other way', () => {
  const wanted = { priority: 9, cpu: '1' };
  const running = ['a_1_1000', 'b_5_1000'];
  expect(preempt(running, wanted, [budget('a_1_1000', 0)])).toEqual(['b_5_1000']);
  expect(preempt(running, wanted, [budget('a_1_1000', 1)])).toEqual(['a_1_1000']);
  expect(preempt(running, wanted, [budget('a_1_1000', 0), budget('b_5_1000', 0)])).toEqual(['a_1_1000']);
  const onOne = ['a_1_500', 'a_5_500'];
  expect(preempt(onOne, { priority: 9, cpu: '500m' }, [budget('a_1_500', 0)])).toEqual(['a_5_500']);
});

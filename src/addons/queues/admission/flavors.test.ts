import { expect, test } from 'vitest';
import { queue } from '../../../../test/support/queue-simulation.ts';
import { menuOf, selectFlavors } from './flavors.ts';
import { TreeNode } from './tree.ts';

/** The flavors for a workload whose GPU fits only beside one of twelve CPU flavors. */
function select(workable: string, { preempts }: { readonly preempts: boolean }): string[] | undefined {
  const groups = [
    { resources: ['cpu'], flavors: Array.from({ length: 12 }, (_, i) => `cpu-${i}`) },
    { resources: ['gpu'], flavors: ['fast'] },
  ];
  const quotas = groups.flatMap(({ resources, flavors }) =>
    flavors.flatMap((flavor) => resources.map((resource) => ({ flavor, resource, nominal: 1 }))),
  );
  const config = queue('team', {}, { groups, quotas });
  const menu = menuOf([{ name: 'main', count: 1, amounts: { cpu: 1, gpu: 1 }, excluded: {} }], config, new Map());
  const selection = selectFlavors(menu, new TreeNode('ClusterQueue', config, undefined), {}, (charges, [cpu, gpu]) => {
    if (gpu && cpu?.flavor !== workable) return undefined;
    return preempts ? [{ holder: { charges } }] : [];
  });
  return selection?.options.map(({ flavor }) => flavor);
}

test('a flavor that preempts gives way to the next if a later group cannot fit, up to 8 times', () => {
  expect(select('cpu-1', { preempts: true })).toEqual(['cpu-1', 'fast']);
  expect(select('cpu-8', { preempts: true })).toEqual(['cpu-8', 'fast']);
  expect(select('cpu-9', { preempts: true })).toBeUndefined();
});

test('a flavor that fits without preemption is final', () => {
  expect(select('cpu-0', { preempts: false })).toEqual(['cpu-0', 'fast']);
  expect(select('cpu-1', { preempts: false })).toBeUndefined();
});

import type { Node } from '../../../api/core/v1.gen.ts';
import { quantityNumber } from '../../../schema/scalars/quantity.ts';
import { digestOf } from '../../model/digest.ts';
import { formatBytes } from '../../model/format.ts';
import { Topology } from '../../model/topology.ts';
import { totalsOf } from '../../model/totals.ts';
import { useLiveUsage } from '../charts/use-usage.ts';
import { Card, Facts } from '../components/layout.tsx';
import { CapacityTiles } from '../components/tiles.tsx';
import { findResource } from '../data/cluster.ts';
import { useWatch } from '../data/use-watch.ts';
import { relatedPods } from './selectors.ts';

export function NodeCapacity({ node }: { readonly node: Node }) {
  const pods = useWatch('digest', findResource('pods'), relatedPods(node));
  const used = useLiveUsage({ kind: 'node', namespace: '', name: node.metadata.name }).value?.at(-1);
  const totals = totalsOf(new Topology([digestOf(node), ...pods.items.values()]));
  const { cpu: _, memory: __, pods: slots, 'ephemeral-storage': disk, ...others } = node.status.allocatable ?? {};
  const taints = node.spec.taints?.map(({ key, value, effect }) => `${key}${value ? `=${value}` : ''}:${effect}`);
  return (
    <>
      {pods.loaded && (
        <div class="tiles">
          <CapacityTiles totals={totals} used={used} />
        </div>
      )}
      <Card title="Scheduling">
        <Facts
          entries={[
            ['Pods', pods.loaded ? `${totals.pods.total} of ${slots}` : `at most ${slots}`],
            ['Taints', taints?.join(', ') ?? 'None'],
            ['Ephemeral storage', disk && formatBytes(quantityNumber(disk))],
            ...Object.entries(others).filter(([, amount]) => amount !== '0'),
          ]}
        />
      </Card>
    </>
  );
}

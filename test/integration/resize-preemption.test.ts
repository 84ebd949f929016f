import { expect, onTestFinished, test } from 'vitest';
import { priorityclasses } from '../../src/kube/api/scheduling/v1.gen.ts';
import { pods, startCluster } from '../../src/testing/cluster/index.ts';

test('in 1.38, a resize that does not fit its node preempts a pod and then completes', async () => {
  const cluster = await startCluster({ kubernetesVersion: '1.38', nodes: 1, capacity: { cpu: '2' } });
  onTestFinished(() => cluster.stop());
  const api = cluster.client.resource(pods);
  const containers = (cpu: string) => [{ name: 'c', image: 'i', resources: { requests: { cpu } } }];
  const state = async () =>
    (await api.list('default')).items.map(({ metadata, status }) => [
      metadata.name,
      status.containerStatuses?.[0]?.resources?.requests?.cpu,
      ...(status.conditions ?? []).flatMap(({ type }) => (/Resize|Evaluation/.test(type) ? type : [])),
    ]);
  await cluster.client.resource(priorityclasses).create('', { metadata: { name: 'high' }, value: 100 });
  await api.create('default', { metadata: { name: 'low' }, spec: { containers: containers('1') } });
  await api.create('default', {
    metadata: { name: 'high' },
    spec: { containers: containers('1'), priorityClassName: 'high' },
  });
  await expect.poll(state, { timeout: 10_000 }).toEqual([
    ['high', '1'],
    ['low', '1'],
  ]);
  const body = { spec: { containers: containers('2') } };
  await api.patch('default', 'high', { type: 'strategic', body }, { subresource: 'resize' });
  await expect.poll(state, { timeout: 10_000 }).toEqual([['high', '2']]);
});

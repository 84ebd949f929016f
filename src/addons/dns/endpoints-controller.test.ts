import { expect, onTestFinished, test } from 'vitest';
import { BriskClock } from '../../../test/support/brisk-clock.ts';
import { memoryControlPlane } from '../../../test/support/memory-control-plane.ts';
import { daemonsets } from '../../kube/api/apps/v1.gen.ts';
import { DNS_POD_LABELS } from '../../kube/api/contracts/dns-pods.ts';
import { nodes, pods, serviceaccounts } from '../../kube/api/core/v1.gen.ts';
import { endpointslices } from '../../kube/api/discovery/v1.gen.ts';
import { networkpolicies } from '../../kube/api/networking/v1.gen.ts';
import { dns } from './addon.ts';

const patiently = { timeout: 20_000 };

test('without its own policy engine, DNS moves to ready pods once there is a policy, and back when none is left', async () => {
  const clock = new BriskClock();
  onTestFinished(() => clock.stop());
  const cluster = await memoryControlPlane(
    {
      available: [dns],
      disabled: ['network-policy'],
      serviceClusterIpRange: '10.96.0.0/16',
    },
    clock,
  );
  onTestFinished(() => cluster.stop());
  const { client } = cluster;
  const listed = async () =>
    (await client.resource(endpointslices).list('kube-system')).items.map(
      ({ metadata, endpoints }) => `${metadata.name} ${endpoints?.[0]?.addresses}`,
    );
  const sets = async () => (await client.resource(daemonsets).list('kube-system')).items;
  for (const [i, name] of ['a', 'b'].entries())
    await client.resource(nodes).create('', { metadata: { name }, spec: { podCIDR: `10.244.${i}.0/24` } });
  const gateways = ['kube-dns-a 10.244.0.1', 'kube-dns-b 10.244.1.1'];
  await expect.poll(listed, patiently).toEqual(gateways);
  expect(await sets()).toEqual([]);

  await client.resource(networkpolicies).create('default', { metadata: { name: 'any' }, spec: { podSelector: {} } });
  await expect.poll(sets, patiently).toHaveLength(1);
  const { name, uid } = (await sets())[0]?.metadata ?? expect.unreachable();
  const startPod = async (nodeName: string, ip: string, kind: string) => {
    const ownerReferences = [{ apiVersion: 'apps/v1', kind, name, uid }];
    const metadata = { name: nodeName, labels: DNS_POD_LABELS, ownerReferences };
    const spec = { nodeName, terminationGracePeriodSeconds: 0, containers: [{ name: 'dns', image: 'pause' }] };
    await client.resource(pods).create('kube-system', { metadata, spec });
    const body = { status: { podIP: ip, podIPs: [{ ip }], conditions: [{ type: 'Ready', status: 'True' }] } };
    await client.resource(pods).patch('kube-system', nodeName, { type: 'merge', body }, { subresource: 'status' });
  };
  await client.resource(serviceaccounts).create('kube-system', { metadata: { name: 'default' } });
  await startPod('b', '10.244.1.7', 'Other');
  await startPod('a', '10.244.0.7', 'DaemonSet');
  await expect.poll(listed, patiently).toEqual(['kube-dns-a 10.244.0.7']);
  await client.resource(pods).delete('kube-system', 'a');
  await expect.poll(listed, patiently).toEqual(gateways);
});

import { expect, onTestFinished, test } from 'vitest';
import { apiServerDefaults } from '../../../../test/support/memory-control-plane.ts';
import { startControlPlane } from '../../../daemons/server/assemble.ts';
import { parseLoadBalancerAddresses } from '../../../kube/api/contracts/address-ranges.ts';
import { takeBackPatch } from '../../../kube/api/contracts/load-balancer.ts';
import { events, namespaces, nodes, serviceaccounts, services } from '../../../kube/api/core/v1.gen.ts';
import { ComponentManager } from '../../../kube/component-base/component.ts';
import { defaultFeatures } from '../../../kube/component-base/features.ts';
import { FakeClock, settle } from '../../../lib/async/clock.ts';
import { silent } from '../../../lib/log.ts';
import { createInProcessClient } from '../../apiserver/in-process-client.ts';
import { GRACE_MS } from './other-balancers.ts';
import { startServiceLbController } from './service-lb-controller.ts';

const METALLB = 'system:serviceaccount:kube-system:metallb';

/** The controller behind the real admission chain, with the pool 192.0.2.16/29. */
async function start() {
  const [clock, manager] = [new FakeClock(), new ComponentManager()];
  onTestFinished(() => manager.stop());
  const { plane, synced } = await startControlPlane(manager, {
    clock,
    log: silent,
    features: defaultFeatures,
    apiServer: apiServerDefaults,
    components: () => ({
      eventClock: clock,
      controllers: {
        rootCA: { current: () => '' },
        loadBalancerAddresses: parseLoadBalancerAddresses('192.0.2.16/29'),
        only: [{ name: 'service-lb-controller', start: startServiceLbController }],
      },
    }),
  });
  await synced;
  const client = plane.client('test');
  const advance = async (ms = 200) => {
    await settle(20);
    await clock.advance(ms);
    await settle(20);
  };
  const status = {
    addresses: [{ type: 'InternalIP', address: '192.0.2.1' }],
    conditions: [{ type: 'Ready', status: 'True' }],
  } as const;
  await client.resource(nodes).create('', { metadata: { name: 'a' }, status });
  await client.resource(namespaces).create('', { metadata: { name: 'shop' } });
  await client.resource(serviceaccounts).create('kube-system', { metadata: { name: 'metallb' } });
  const get = (name: string) => client.resource(services).get('shop', name);
  const patchAs = async (user: string, name: string, body: object) => {
    const as = createInProcessClient(plane.core, {
      user: { name: user, groups: ['system:masters'] },
      userAgent: 'other',
    });
    await as.resource(services).patch('shop', name, { type: 'merge', body }, { subresource: 'status' });
    await advance();
  };
  return {
    client,
    advance,
    get,
    patchAs,
    async create(name: string, spec = {}) {
      await client
        .resource(services)
        .create('shop', { metadata: { name }, spec: { type: 'LoadBalancer', ports: [{ port: 80 }], ...spec } });
      await advance();
    },
    write: (user: string, name: string, ip?: string) =>
      patchAs(user, name, { status: { loadBalancer: { ingress: ip ? [{ ip }] : null } } }),
    address: async (name: string) => (await get(name)).status.loadBalancer.ingress?.[0]?.ip,
    reports: async () =>
      (await client.resource(events).list('shop')).items.filter(({ reason }) => reason === 'OtherLoadBalancer'),
  };
}

test('yields a Service to another load balancer, and serves it again once that is uninstalled', async () => {
  const { client, advance, create, write, address, get, reports } = await start();
  await create('web');
  const own = await address('web');
  expect(own).toMatch(/^192\.0\.2\.1[67]$/);
  // MetalLB without a pool.
  await write(METALLB, 'web');
  await advance(600_000);
  expect(await address('web')).toBeUndefined();
  expect(await reports()).toMatchObject([{ type: 'Warning', message: expect.stringContaining(METALLB) }]);
  await write(METALLB, 'web', '192.0.2.240');
  await advance(600_000);
  expect(await address('web')).toBe('192.0.2.240');

  await client.resource(serviceaccounts).delete('kube-system', 'metallb');
  await advance(GRACE_MS - 1);
  expect(await address('web')).toBe('192.0.2.240');
  await advance(1);
  expect(await address('web')).toBe(own);
  expect((await get('web')).metadata.annotations).toEqual({ 'skiff.dev/load-balancer-node': 'a' });
});

test('the other load balancer has a head start on new Services, and none of its addresses is repeated', async () => {
  const { advance, create, write, address } = await start();
  await create('first');
  await write(METALLB, 'first');
  await create('second');
  await create('left-over');
  expect([await address('second'), await address('left-over')]).toEqual([undefined, undefined]);
  const theirs = ['192.0.2.16', '192.0.2.17'];
  await write(METALLB, 'first', theirs[0]);
  await write(METALLB, 'second', theirs[1]);
  await create('classed', { loadBalancerClass: 'skiff.dev/load-balancer' });
  expect(await address('classed')).toBe('192.0.2.18');
  await advance(GRACE_MS);
  expect([await address('second'), await address('left-over')]).toEqual([theirs[1], '192.0.2.19']);
});

test("a tenant's controller takes only its own Service, and cannot evict another from its address", async () => {
  const { client, create, write, address, advance } = await start();
  await client.resource(serviceaccounts).create('shop', { metadata: { name: 'own' } });
  await create('victim');
  await create('mine');
  const kept = await address('victim');
  await write('system:serviceaccount:shop:own', 'mine', kept);
  await client
    .resource(services)
    .patch('shop', 'victim', { type: 'merge', body: { metadata: { labels: { a: 'b' } } } });
  await create('new');
  await advance();
  expect(await address('victim')).toBe(kept);
  expect(await address('new')).toBeDefined();
});

test("a user's address stays until the event's patch returns the Service", async () => {
  const { advance, create, write, patchAs, address, reports } = await start();
  await create('web');
  const own = await address('web');
  await write('admin', 'web', '192.0.2.240');
  await advance(600_000);
  expect(await address('web')).toBe('192.0.2.240');
  expect((await reports())[0]?.message).toContain(
    `--subresource=status --type=merge --patch='${JSON.stringify(takeBackPatch)}'`,
  );
  await patchAs('admin', 'web', takeBackPatch);
  expect(await address('web')).toBe(own);
});

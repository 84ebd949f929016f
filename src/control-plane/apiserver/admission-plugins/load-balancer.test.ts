import { expect, test } from 'vitest';
import {
  LOAD_BALANCER_NODE_ANNOTATION as HOLDER,
  LOAD_BALANCER_OWNER_ANNOTATION as OWNER,
} from '../../../kube/api/contracts/load-balancer.ts';
import { loadBalancerProtection } from './load-balancer.ts';
import { runPlugins } from './plugins.testing.ts';

test.each([
  // Resource, stored, written, result, warnings.
  ['services', undefined, 'a', undefined, 1],
  ['services', '', 'a', '', 1],
  ['services', 'a', '', 'a', 1],
  ['services', '', undefined, '', 0],
  ['services', 'a', 'a', 'a', 0],
  ['services/status', undefined, 'a', 'a', 0],
])(
  'a write to %s that changes the load balancer node annotation from %j to %j leaves %j',
  async (resource, stored, written, result, warned) => {
    const service = (holder?: string) => ({ metadata: { annotations: { own: 'kept', [HOLDER]: holder } } });
    const objects = { object: service(written), oldObject: service(stored) };
    const request = { resource, kind: 'Service', operation: 'UPDATE' as const, ...objects };
    const { object, warnings } = await runPlugins([loadBalancerProtection()], request);
    expect(object).toEqual(service(result));
    expect(warnings).toHaveLength(warned);
  },
);

test('the load balancer node annotation is dropped from a new Service', async () => {
  const object = { metadata: { annotations: { [HOLDER]: 'a' } } };
  const created = await runPlugins([loadBalancerProtection()], { resource: 'services', kind: 'Service', object });
  expect(created.object).toEqual({ metadata: {} });
});

const METALLB = 'system:serviceaccount:metallb-system:controller';
const [SKIFF, OTHER] = [[{ ip: '192.0.2.1' }], [{ ip: '192.0.2.240' }]];
const finalizers = ['service.kubernetes.io/load-balancer-cleanup'];
const assigned = { annotations: { [HOLDER]: 'a' }, finalizers };
const balanced = (metadata: object, ingress?: object[], more = {}) => ({
  metadata,
  spec: { type: 'LoadBalancer', ...more },
  status: { loadBalancer: { ingress } },
});
async function write(name: string, oldObject: object, object: object, resource = 'services/status') {
  const request = { resource, kind: 'Service', operation: 'UPDATE' as const, user: { name, groups: [] } };
  return (await runPlugins([loadBalancerProtection()], { ...request, oldObject, object })).object?.metadata;
}

test.each([
  [METALLB, OTHER],
  [METALLB, undefined],
  ['admin', OTHER],
])(
  '%s takes a Service by setting its addresses to %j, and the node lets go in the same write',
  async (name, ingress) => {
    expect(await write(name, balanced(assigned, SKIFF), balanced(assigned, ingress))).toEqual({
      annotations: { [OWNER]: name },
    });
  },
);

test("a load balancer that adopts Skiff's address takes the Service, and one that adds a condition does not", async () => {
  const before = balanced(assigned, SKIFF);
  const pool = { 'metallb.io/ip-allocated-from-pool': 'lan' };
  const adopted = balanced({ finalizers, annotations: { ...assigned.annotations, ...pool } }, SKIFF);
  expect(await write(METALLB, before, adopted)).toEqual({ annotations: { ...pool, [OWNER]: METALLB } });
  const condition = (type: string) => ({
    ...before,
    status: { ...before.status, conditions: [{ type, status: 'True' }] },
  });
  expect(await write(METALLB, before, condition('cilium.io/IPAMRequestSatisfied'))).toEqual({
    annotations: { [OWNER]: METALLB },
  });
  expect(await write(METALLB, before, condition('example.com/Checked'))).toEqual(assigned);
});

test('a pending Service is taken only by a ServiceAccount, which keeps its own finalizer, and another class by nobody', async () => {
  const [before, after] = [balanced({ finalizers }), balanced({ finalizers }, OTHER)];
  expect(await write(METALLB, before, after)).toEqual({ finalizers, annotations: { [OWNER]: METALLB } });
  expect(await write('admin', before, after)).toEqual({ finalizers });
  const spec = { loadBalancerClass: 'example.com/other' };
  expect(await write(METALLB, balanced({}, undefined, spec), balanced({}, OTHER, spec))).toEqual({});
});

test('nobody can name another owner, and only a write to the status removes it', async () => {
  const [free, taken] = [balanced({}), balanced({ annotations: { [OWNER]: METALLB } })];
  for (const resource of ['services', 'services/status'])
    expect(await write('tenant', free, taken, resource)).toEqual({});
  expect(await write('tenant', taken, free, 'services')).toEqual(taken.metadata);
  expect(await write('admin', taken, free)).toEqual({});
});

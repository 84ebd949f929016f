import { expect, test } from 'vitest';
import { coreFixture } from '../../../../test/support/core-fixture.ts';
import type { APIService } from '../../../kube/api/apiregistration/v1.gen.ts';
import { nodes } from '../../../kube/api/core/v1.gen.ts';
import { errors } from '../../../kube/api/machinery/errors.ts';
import { model } from '../../../kube/api/model.ts';
import { loopbackUser } from '../../../kube/component-base/authentication/user.ts';
import { type Family, metricsText, Registry } from '../../../lib/metrics.ts';
import { MemoryStore } from '../../store/memory.ts';
import { AdmissionChain } from '../admission/chain.ts';
import { createInProcessClient } from '../in-process-client.ts';
import { buildResourceTable } from '../resources/resource-table.ts';
import { strategies } from '../strategies/index.ts';
import { meterAuthenticate, meterAuthorizer } from './access.ts';
import { AdmissionMetrics } from './admission.ts';
import { ApiServiceMetrics } from './api-services.ts';
import { meterInProcessRequests } from './in-process-requests.ts';
import { MeteredStore } from './metered-store.ts';

const counts = (family: Family): string[] => {
  const lines: string[] = [];
  family.render(lines);
  return lines.filter((line) => /^\w+(_count|_total|_attempts|_requests)\{/.test(line));
};

test('requests to the store are counted by resource, and other keys are not', async () => {
  const registry = new Registry();
  const inner = new MemoryStore();
  const store = new MeteredStore(inner, buildResourceTable(model, {}), registry);
  const value = Buffer.from('{}');
  for (const key of ['/registry/pods/a/b', '/registry/services/specs/a/b', '/registry/nothing/a', 'health']) {
    await store.txn([{ type: 'put', key, value, expect: 0 }]);
    await store.get(key);
  }
  await store.txn([{ type: 'delete', key: '/registry/services/specs/a/b' }]);
  const requests = counts(registry).filter((line) => line.startsWith('etcd_requests_total'));
  expect(requests).toEqual([
    'etcd_requests_total{group="",operation="create",resource="pods"} 1',
    'etcd_requests_total{group="",operation="get",resource="pods"} 1',
    'etcd_requests_total{group="",operation="create",resource="services"} 1',
    'etcd_requests_total{group="",operation="get",resource="services"} 1',
    'etcd_requests_total{group="",operation="delete",resource="services"} 1',
  ]);
  await store.close();
});

test('only well-known usernames become labels', () => {
  const registry = new Registry();
  const names = ['admin', 'eve', 'eve@example.com', 'mallory'];
  const authenticate = meterAuthenticate(() => ({ name: names.shift() ?? '', groups: [] }), registry);
  for (let i = 0; i < 4; i++) void authenticate({ headers: {}, verified: false, path: '/' });
  const refuse = meterAuthenticate(() => {
    throw errors.unauthorized();
  }, registry);
  expect(() => refuse({ headers: { authorization: 'Bearer x' }, verified: false, path: '/' })).toThrow();
  expect(counts(registry).filter((line) => !line.startsWith('authentication_duration'))).toEqual([
    'authenticated_user_requests{username="other"} 2',
    'authenticated_user_requests{username="admin"} 1',
    'authenticated_user_requests{username="email_id"} 1',
    'authentication_attempts{result="success"} 4',
    'authentication_attempts{result="error"} 1',
  ]);
});

test('counts the selected authorization decisions', () => {
  const registry = new Registry();
  const about = {
    user: { name: 'a', groups: [] },
    verb: 'get',
    group: '',
    version: 'v1',
    subresource: '',
    namespace: '',
    name: '',
  };
  const authorizer = { authorize: ({ verb }: { verb: string }) => ({ allowed: verb === 'get', reason: '' }) };
  const metered = meterAuthorizer(authorizer, registry, ({ resource }, allowed) => !allowed || resource === '');
  void metered.authorize({ ...about, resource: 'pods', path: '' });
  void metered.authorize({ ...about, resource: '', path: '/metrics' });
  void metered.authorize({ ...about, verb: 'create', resource: 'pods', path: '' });
  expect(counts(registry).filter((line) => line.includes('_total'))).toEqual([
    'authorization_attempts_total{result="allowed"} 1',
    'authorization_attempts_total{result="no-opinion"} 1',
  ]);
});

test('times each plugin and labels the one that rejects', async () => {
  const registry = new Registry();
  const plugin = (name: string, refuses: boolean) => ({
    name,
    handles: () => true,
    validate: () => {
      if (refuses) throw errors.badRequest('no');
    },
  });
  const chain = new AdmissionChain([plugin('First', false), plugin('Second', true)], new AdmissionMetrics(registry));
  const resource = buildResourceTable(model, {}).find('', 'v1', 'pods');
  if (!resource) throw new Error('no pods');
  const request = {
    operation: 'CREATE' as const,
    context: { user: { name: 'a', groups: [] }, userAgent: '', warn: () => undefined },
    target: { resource, namespace: '', name: '', subresource: '' },
    object: undefined,
    oldObject: undefined,
    dryRun: false,
  };
  await expect(chain.validate(request)).rejects.toThrow('no');
  const name = 'apiserver_admission_controller_admission_duration_seconds_count';
  expect(counts(registry)).toEqual([
    `${name}{name="First",operation="CREATE",rejected="false",type="validate"} 1`,
    `${name}{name="Second",operation="CREATE",rejected="true",type="validate"} 1`,
    'apiserver_admission_step_admission_duration_seconds_count{operation="CREATE",rejected="true",type="validate"} 1',
  ]);
});

test("in-process requests are counted with HTTP's methods and codes", async () => {
  await using fixture = coreFixture({ strategies });
  const registry = new Registry();
  const core = meterInProcessRequests(fixture.core, registry);
  const api = createInProcessClient(core, { user: loopbackUser, userAgent: 'test' }).resource(nodes);
  await api.create('', { metadata: { name: 'a' } });
  await api.list('');
  await expect(api.delete('', 'b')).rejects.toThrow('not found');
  expect(counts(registry).filter((line) => !line.endsWith(' 0'))).toEqual([
    'rest_client_requests_total{code="200",host="in-process",method="GET"} 1',
    'rest_client_requests_total{code="201",host="in-process",method="POST"} 1',
    'rest_client_requests_total{code="404",host="in-process",method="DELETE"} 1',
  ]);
});

test('an APIService counts an outage when it ceases to be available, and has no series after its deletion', () => {
  const registry = new Registry();
  const metrics = new ApiServiceMetrics(registry);
  const samples = () => metricsText(registry).match(/^aggregator.*/gm);
  let before: APIService | undefined;
  for (const status of ['False', 'True', 'False', 'False'] as const) {
    const service: APIService = {
      apiVersion: 'apiregistration.k8s.io/v1',
      kind: 'APIService',
      metadata: { name: 'v1.a', uid: '', resourceVersion: '', creationTimestamp: '' },
      spec: { groupPriorityMinimum: 1, versionPriority: 1 },
      status: { conditions: [{ type: 'Available', status, reason: 'Why' }] },
    };
    metrics.changed(before, service);
    before = service;
  }
  const outages = 'aggregator_unavailable_apiservice_total{name="v1.a",reason="Why"} 1';
  expect(samples()).toEqual(['aggregator_unavailable_apiservice{name="v1.a"} 1', outages]);
  metrics.deleted('v1.a');
  expect(samples()).toBeNull();
});

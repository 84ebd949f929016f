import { afterEach, expect, test } from 'vitest';
import { ingressOf, serviceOf } from '../../../../test/support/ingress-fixtures.ts';
import { inventoryFrom } from '../../../../test/support/ingress-manifests.ts';
import { memoryControlPlane } from '../../../../test/support/memory-control-plane.ts';
import type { SubjectAccessReview } from '../../../kube/api/authorization/v1.gen.ts';
import { configmaps, events, nodes, services } from '../../../kube/api/core/v1.gen.ts';
import { endpointslices } from '../../../kube/api/discovery/v1.gen.ts';
import type { ResourceType } from '../../../kube/api/machinery/resource.ts';
import { ingressclasses, ingresses, networkpolicies } from '../../../kube/api/networking/v1.gen.ts';
import { rolebindings, roles } from '../../../kube/api/rbac/v1.gen.ts';
import type { Client } from '../../../kube/client/client.ts';
import { installCrds } from '../../../kube/component-base/install-crds.ts';
import { realClock } from '../../../lib/async/clock.ts';
import { setAddon } from '../../manager/commands.ts';
import { ingress } from '../addon.ts';
import { handOverTo } from '../commands/hand-over.ts';
import { judge } from '../commands/judge.ts';
import { judgeCluster } from '../commands/read-cluster.ts';
import { serveClass } from '../commands/serve.ts';
import { checkIngress } from '../explain/health.ts';
import type { Problem } from '../model/model.ts';
import { encodeReport, getStatus, STATUS, sourcesIn } from '../state/status.ts';
import { DEFAULT_ANNOTATION, OWNER } from '../v1/classes/class.ts';
import { traefikTypes } from '../v1/classes/traefik-resources.ts';
import { OWNERS } from '../v1/host-owners.ts';
import { crdOf } from '../v1/traefik/crds.ts';
import { syncGrants } from './grants.ts';

const subjectaccessreviews: ResourceType<SubjectAccessReview> = {
  group: 'authorization.k8s.io',
  version: 'v1',
  resource: 'subjectaccessreviews',
  kind: 'SubjectAccessReview',
  namespaced: false,
};
const stops: (() => Promise<void>)[] = [];
afterEach(() => Promise.all(stops.splice(0).map((stop) => stop())));

async function start() {
  const available = [{ ...ingress, enabledByDefault: false }];
  const { client, stop } = await memoryControlPlane({ available, disabled: [], serviceClusterIpRange: '10.96.0.0/16' });
  stops.push(stop);
  await client.resource(services).create('default', serviceOf('web'));
  const status = {
    addresses: [{ type: 'InternalIP', address: '192.0.2.1' }],
    conditions: [{ type: 'Ready', status: 'True' }],
  } as const;
  await client.resource(nodes).create('', { metadata: { name: 'node' }, status });
  return {
    client,
    enable: () => setAddon(client, 'ingress', 'enabled', realClock),
    create: (...args: Parameters<typeof ingressOf>) => client.resource(ingresses).create('default', ingressOf(...args)),
    addresses: async (name: string) =>
      (await client.resource(ingresses).get('default', name)).status.loadBalancer.ingress,
    isDefault: async () =>
      (await client.resource(ingressclasses).get('', 'skiff')).metadata.annotations?.[DEFAULT_ANNOTATION] === 'true',
    createClass: (annotations = {}) =>
      client
        .resource(ingressclasses)
        .create('', { metadata: { name: 'nginx', annotations }, spec: { controller: 'k8s.io/ingress-nginx' } }),
    async report(problems: Problem[] = []) {
      await expect.poll(async () => sourcesIn(await getStatus(client))).toEqual(['ingress']);
      const data = { node: encodeReport({ sockets: ['tcp/:443'], problems }) };
      return client.resource(configmaps).patch(STATUS.namespace, STATUS.name, { type: 'merge', body: { data } });
    },
    async nodeMay(verb: string, name?: string) {
      const resourceAttributes = { verb, resource: 'secrets', namespace: 'default', name };
      const spec = { user: 'system:skiff:addon:ingress:node', resourceAttributes };
      return (await client.resource(subjectaccessreviews).create('', { metadata: {}, spec })).status.allowed;
    },
  };
}

test('the IngressClass is the default while no other class is', async () => {
  const { client, enable, isDefault, createClass } = await start();
  await enable();
  await expect.poll(isDefault).toBe(true);
  await createClass({ [DEFAULT_ANNOTATION]: 'true' });
  await expect.poll(isDefault).toBe(false);
  await client.resource(ingressclasses).delete('', 'nginx');
  await expect.poll(isDefault).toBe(true);
});

test("an Ingress that keeps an uninstalled controller's address gets an event with the remedy", async () => {
  const { client, enable, isDefault, createClass, create } = await start();
  await createClass();
  await enable();
  await expect.poll(isDefault).toBe(false);
  const theirs = await create('web', { ingressClassName: 'nginx' });
  await client
    .resource(ingresses)
    .updateStatus({ ...theirs, status: { loadBalancer: { ingress: [{ ip: '192.0.2.9' }] } } });
  await client.resource(ingressclasses).delete('', 'nginx');
  await expect
    .poll(async () => (await client.resource(events).list('default')).items[0]?.message)
    .toContain('skiff ingress serve nginx');
});

const controllersOf = async (client: Client) =>
  Object.fromEntries(
    (await client.resource(ingressclasses).list('')).items.map(({ metadata, spec }) => [
      metadata.name,
      spec.controller,
    ]),
  );

test.each(['uninstalling it', 'serve'])("another controller gets Skiff's class and ports, until %s", async (end) => {
  const { client, enable, isDefault, createClass, create, report, addresses } = await start();
  await enable();
  await expect.poll(isDefault).toBe(true);
  const { spec } = await create('web', { annotations: { 'whitelist-source-range': '10.0.0.0/8' } });
  await report();
  await expect(handOverTo(client, undefined, {})).rejects.toThrow('Install the controller first');
  await createClass();
  await expect.poll(() => addresses('web')).toEqual([{ ip: '192.0.2.1' }]);
  const said = await handOverTo(client, undefined, {});
  expect(said).toContain('k8s.io/ingress-nginx now has the class skiff (1 Ingress)');
  expect(said).toContain('the Ingresses were at 192.0.2.1.');
  expect(await controllersOf(client)).toEqual({ nginx: 'k8s.io/ingress-nginx', skiff: 'k8s.io/ingress-nginx' });
  expect(await isDefault()).toBe(true);
  await expect.poll(() => getStatus(client)).toBeUndefined();
  if (end === 'serve') await serveClass(client, 'skiff', {}, enable);
  else await client.resource(ingressclasses).delete('', 'nginx');
  await report();
  expect((await controllersOf(client)).skiff).toBe('skiff.dev/ingress');
  expect(await isDefault()).toBe(true);
  expect((await client.resource(ingresses).get('default', 'web')).spec).toEqual(spec);
});

test('a hand-over that would drop a restriction needs --force, and a served class makes room for the original', async () => {
  const { client, enable, isDefault, create } = await start();
  await enable();
  await expect.poll(isDefault).toBe(true);
  await serveClass(client, 'traefik', { allowFrom: '10.0.0.0/8' }, enable);
  await create('web', { annotations: { 'auth-url': 'http://login.test/', 'rewrite-target': '/' } });
  const before = await controllersOf(client);
  await expect(handOverTo(client, 'traefik', {})).rejects.toThrow(
    'skiff.dev/allowlist-source-range of IngressClass traefik, nginx.ingress.kubernetes.io/auth-url of Ingress default/web',
  );
  await expect(handOverTo(client, 'traefik', {})).rejects.toThrow(
    'routed differently: nginx.ingress.kubernetes.io/rewrite-target of Ingress default/web.',
  );
  expect(await controllersOf(client)).toEqual(before);
  await handOverTo(client, 'traefik', { force: true });
  expect(await controllersOf(client)).toEqual({ skiff: 'skiff.dev/ingress', 'skiff-stand-in': 'skiff.dev/traefik' });
  expect(await serveClass(client, 'traefik', {}, enable)).toContain('to clients from 10.0.0.0/8');
  expect(await controllersOf(client)).toEqual(before);
});

test.each(['traefik', 'skiff'])(
  "Ingresses of the class %s are served until the chart's controller is ready",
  async (name) => {
    const { client, enable, isDefault, create, report, addresses } = await start();
    await enable();
    await expect.poll(isDefault).toBe(true);
    if (name === 'traefik') await serveClass(client, name, {}, enable);
    await expect(handOverTo(client, 'trafik', {})).rejects.toThrow('traefik');
    expect(await handOverTo(client, 'traefik', {})).toContain(
      'until the controller of the class traefik is installed and ready',
    );
    const labels = { 'app.kubernetes.io/name': 'traefik', 'app.kubernetes.io/instance': 'edge' };
    const spec = { type: 'LoadBalancer', ports: [{ port: 80 }] } as const;
    await client.resource(services).create('default', { metadata: { name: 'edge', labels }, spec });
    const controller = 'traefik.io/ingress-controller';
    await client.resource(ingressclasses).create('', { metadata: { name: 'traefik', labels }, spec: { controller } });
    await create('web', { ingressClassName: name });
    await report();
    await expect.poll(() => addresses('web')).toEqual([{ ip: '192.0.2.1' }]);
    expect((await controllersOf(client)).skiff).toBe('skiff.dev/ingress');
    expect((await client.resource(events).list('default')).items.map(({ reason }) => reason)).not.toContain(
      'IngressClassNotFound',
    );

    await client.resource(endpointslices).create('default', {
      metadata: { name: 'edge', labels: { 'kubernetes.io/service-name': 'edge' } },
      addressType: 'IPv4',
      endpoints: [{ addresses: ['10.244.0.9'], conditions: { ready: true } }],
    });
    await expect.poll(() => controllersOf(client)).toEqual({ skiff: controller, traefik: controller });
    await expect.poll(() => getStatus(client)).toBeUndefined();
  },
);

test("stops writing an Ingress's addresses when another controller keeps replacing them", async () => {
  const { client, enable, create, report, addresses, createClass } = await start();
  await enable();
  await create('web', { ingressClassName: 'skiff' });
  await report();
  const [ours, theirs] = [[{ ip: '192.0.2.1' }], [{ ip: '192.0.2.240' }]];
  const body = { status: { loadBalancer: { ingress: theirs } } };
  for (let i = 0; i < 2; i++) {
    await expect.poll(() => addresses('web')).toEqual(ours);
    await client
      .resource(ingresses)
      .patch('default', 'web', { type: 'merge', body }, { subresource: 'status', fieldManager: 'traefik' });
  }
  const warning = async () =>
    (await client.resource(events).list('default')).items.find(({ reason }) => reason === 'OtherIngressController');
  await expect.poll(async () => (await warning())?.message).toContain('"traefik"');
  expect(await addresses('web')).toEqual(theirs);
  await createClass();
  await expect.poll(() => addresses('web')).toEqual(ours);
});

test('an existing ingress controller stays the default, and nodes run no proxy', async () => {
  const { client, enable, isDefault, createClass, create, report, addresses } = await start();
  await createClass();
  await Promise.all([create('unclassed'), create('theirs', { ingressClassName: 'nginx' })]);
  await enable();
  await expect.poll(isDefault).toBe(false);
  expect(await getStatus(client)).toBeUndefined();
  await create('ours', { annotations: { 'kubernetes.io/ingress.class': 'skiff' } });
  await report();
  await expect.poll(() => addresses('ours')).toEqual([{ ip: '192.0.2.1' }]);
  expect([await addresses('unclassed'), await addresses('theirs')]).toEqual([undefined, undefined]);
});

test('nodes may read only the Secrets that routes refer to', async () => {
  const { client, enable, create, nodeMay } = await start();
  await enable();
  await create('theirs', { ingressClassName: 'nginx', tls: [{ secretName: 'foreign' }] });
  await create('web', { tls: [{ secretName: 'certificate' }] });
  await expect.poll(() => nodeMay('watch', 'certificate')).toBe(true);
  expect([await nodeMay('watch', 'foreign'), await nodeMay('list'), await nodeMay('update', 'certificate')]).toEqual([
    false,
    false,
    false,
  ]);
  await client.resource(ingresses).delete('default', 'web');
  await expect.poll(() => nodeMay('watch', 'certificate')).toBe(false);
  await expect.poll(() => getStatus(client)).toBeUndefined();
});

test('a login that has moved to another namespace gets an event with the reason in the status', async () => {
  const { client, enable, create, report, addresses } = await start();
  const data = { bindings: 'host:login.test old\n' };
  const { spec } = ingressOf('login', { host: 'login.test' });
  await client.resource(ingresses).create('kube-public', { metadata: { name: 'login' }, spec });
  await create('web', { annotations: { 'auth-url': 'http://login.test/' } });
  await client.resource(configmaps).create(OWNERS.namespace, { metadata: { name: OWNERS.name }, data });
  await enable();
  const eventOf = async (reason: string) =>
    (await client.resource(events).list('default')).items.find((event) => event.reason === reason)?.message;
  await expect.poll(() => eventOf('ForeignLogin')).toContain('took the host after old');
  const message = (await eventOf('ForeignLogin')) ?? '';
  await report([{ object: { kind: 'Ingress', namespace: 'default', name: 'web' }, reason: 'Invalid', message }]);
  await expect.poll(async () => (await addresses('web'))?.[0]?.ports?.[0]?.error).toBe('InvalidRule');
  await expect.poll(() => eventOf('InvalidRule')).toBe(message);
});

test('a taken port and a bad certificate are reported on the object', async () => {
  const { client, enable, create, report, addresses } = await start();
  await enable();
  await create('web', { tls: [{ secretName: 'absent' }] });
  const message = 'port 80 is in use by another program';
  const status = await report([{ object: OWNER, listener: 'http', reason: 'PortUnavailable', message }]);
  const ports = [
    { port: 80, protocol: 'TCP', error: 'PortUnavailable' },
    { port: 443, protocol: 'TCP', error: 'InvalidCertificate' },
  ];
  await expect.poll(() => addresses('web')).toEqual([{ ip: '192.0.2.1', ports }]);
  const remedy = 'Free the port, or set http-port in ConfigMap kube-system/skiff-ingress.';
  await expect
    .poll(async () => (await client.resource(events).list('default')).items.map((event) => event.message).sort())
    .toEqual([
      `On node node, ${message}. ${remedy}`,
      'Secret default/absent does not exist. The default certificate is served instead.',
    ]);
  expect(checkIngress(status)).toEqual([{ name: 'ingress', healthy: false, message: `node: ${message}`, remedy }]);
});

test('an Ingress loses its address when it changes class, or the add-on is disabled', async () => {
  const { client, enable, create, report, addresses } = await start();
  await enable();
  await Promise.all([create('moving'), create('staying')]);
  await report();
  await expect.poll(() => addresses('moving')).toHaveLength(1);
  await client
    .resource(ingresses)
    .patch('default', 'moving', { type: 'merge', body: { spec: { ingressClassName: 'nginx' } } });
  await expect.poll(() => addresses('moving')).toBeUndefined();
  await setAddon(client, 'ingress', 'disabled', realClock);
  expect(await addresses('staying')).toBeUndefined();
  expect((await client.resource(ingressclasses).list('')).items).toEqual([]);
  expect((await client.resource(roles).list('', { labelSelector: 'skiff.dev/ingress-references' })).items).toEqual([]);
  expect(await getStatus(client)).toBeUndefined();
});

test('an Ingress recovers when its Service appears', async () => {
  const { client, enable, create, report, addresses } = await start();
  await enable();
  await create('early', { service: 'late' });
  await report();
  await expect.poll(async () => (await addresses('early'))?.[0]?.ports?.[0]?.error).toBe('InvalidBackend');
  await client.resource(services).create('default', serviceOf('late'));
  await expect.poll(() => addresses('early')).toEqual([{ ip: '192.0.2.1' }]);
});

test("the leader records a host's owner, which an edit of an older Ingress does not change", async () => {
  const { client, enable, create } = await start();
  const api = client.resource(ingresses);
  const { metadata, ...rest } = ingressOf('shop', { host: 'shop.test' });
  await create('old');
  await api.create('kube-public', { ...rest, metadata: { ...metadata, namespace: 'kube-public' } });
  await enable();
  const owners = async () => (await client.resource(configmaps).get(OWNERS.namespace, OWNERS.name)).data?.owners;
  await expect.poll(owners).toBe('old default\nshop.test kube-public\n');
  await api.patch('default', 'old', { type: 'merge', body: { spec: rest.spec } });
  await expect.poll(owners).toBe('shop.test kube-public\n');
  await api.delete('kube-public', 'shop');
  await expect.poll(owners).toBe('shop.test default\n');
});

test("does not mistake a user's Role or RoleBinding with the grant label for its own", async () => {
  const { client } = await start();
  const metadata = { name: 'mine', labels: { 'skiff.dev/ingress-references': 'true' } };
  const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'mine' };
  await client.resource(roles).create('default', { metadata });
  await client.resource(rolebindings).create('default', { metadata, roleRef });
  const rules = [{ verbs: ['list'], apiGroups: [''], resources: ['secrets'], resourceNames: ['tls'] }];
  await syncGrants(client, new Map([['default', rules]]));
  expect((await client.resource(roles).list('default')).items.map((role) => role.rules?.length ?? 0)).toEqual([0, 1]);
  const { items } = await client.resource(rolebindings).list('default');
  expect(items.map(({ subjects }) => subjects?.length ?? 0)).toEqual([0, 1]);
});

test('the class traefik is served only on request, and until then its Ingress has an event with the remedy', async () => {
  const { client, enable, create, report, addresses } = await start();
  await enable();
  const annotations = { 'traefik.ingress.kubernetes.io/router.middlewares': 'default-gzip@kubernetescrd' };
  await create('shop', { ingressClassName: 'traefik', annotations });
  const messages = async () => (await client.resource(events).list('default')).items.map(({ message }) => message);
  await expect.poll(messages).toEqual([expect.stringContaining('Run "skiff ingress serve traefik"')]);
  expect(await getStatus(client)).toBeUndefined();

  await serveClass(client, 'traefik', {}, async () => {});
  await report();
  await expect.poll(async () => (await addresses('shop'))?.[0]?.ports?.[0]?.error).toBe('InvalidAnnotation');
  expect((await judgeCluster(client, '', judge)).summary.refused).toBe(1);
  for (const type of traefikTypes)
    await client.resource(type).create('default', { metadata: { name: 'gzip' }, spec: { compress: {} } });
  await expect.poll(() => addresses('shop')).toEqual([{ ip: '192.0.2.1' }]);
  expect((await judgeCluster(client, '', judge)).ingresses).toMatchObject([{ verdict: 'works', assumed: [] }]);
});

test('a class that nothing serves closes its restricted path, until it is served', async () => {
  const { client, create, report, addresses, enable } = await start();
  await enable();
  await serveClass(client, 'nginx', {}, async () => {});
  await create('shop', { ingressClassName: 'nginx' });
  const annotations = { 'allowlist-source-range': '10.0.0.0/8' };
  const admin = await create('admin', { ingressClassName: 'nginx-2', host: 'shop', paths: ['/admin'], annotations });
  const status = { loadBalancer: { ingress: [{ ip: '192.0.2.9' }] } };
  await client.resource(ingresses).updateStatus({ ...admin, status });
  await report();
  await expect.poll(async () => (await addresses('shop'))?.[0]?.ports?.[0]?.error).toBe('UnservedRestriction');
  await serveClass(client, 'nginx-2', { force: true }, async () => {});
  await expect.poll(() => addresses('shop')).toEqual([{ ip: '192.0.2.1' }]);
});

test('the class for ingress-nginx gets an event about chunked bodies', async () => {
  const { client, create, report, enable } = await start();
  await enable();
  await serveClass(client, 'nginx', {}, async () => {});
  await create('shop', { ingressClassName: 'nginx' });
  await report();
  await expect
    .poll(async () => (await client.resource(events).list('')).items.find(({ reason }) => reason === 'DefaultDiffers'))
    .toMatchObject({ involvedObject: { kind: 'IngressClass', name: 'nginx' } });
});

test("a NetworkPolicy keeps other namespaces' auth-url from a Service", async () => {
  const { client, create, report, addresses, enable } = await start();
  await enable();
  const { spec } = serviceOf('login');
  await client.resource(services).create('kube-public', { metadata: { name: 'login' }, spec });
  await create('shop', { ingressClassName: 'skiff', annotations: { 'auth-url': 'http://login.kube-public.svc/' } });
  await report();
  await expect.poll(() => addresses('shop')).toEqual([{ ip: '192.0.2.1' }]);
  await client
    .resource(networkpolicies)
    .create('kube-public', { metadata: { name: 'deny' }, spec: { podSelector: {} } });
  await expect.poll(async () => (await addresses('shop'))?.[0]?.ports?.[0]?.error).toBe('InvalidAnnotation');
  expect((await judgeCluster(client, '', judge)).summary.refused).toBe(1);
  await client.resource(networkpolicies).delete('kube-public', 'deny');
  await expect.poll(() => addresses('shop')).toEqual([{ ip: '192.0.2.1' }]);
});

test("the check lists a cluster's IngressRoutes", async () => {
  const { client } = await start();
  const type = {
    group: 'traefik.io',
    version: 'v1alpha1',
    resource: 'ingressroutes',
    kind: 'IngressRoute',
    namespaced: true,
  };
  await installCrds(client, realClock, { addon: 'ingress', crds: [], shared: [crdOf(type)] });
  await client.resource(type).create('default', { metadata: { name: 'shop' } });
  const { ingresses: found } = await judgeCluster(client, '', judge);
  expect(found).toMatchObject([{ kind: 'IngressRoute', name: 'shop', verdict: 'refused' }]);
});

test('a class is not taken from another controller', async () => {
  const { client, create, createClass } = await start();
  const serve = (name: string, options = {}) => serveClass(client, name, options, async () => {});
  await createClass({ [DEFAULT_ANNOTATION]: 'true' });
  await expect(serve('nginx', { force: true })).rejects.toThrow('belongs to the controller k8s.io/ingress-nginx');
  await expect(serve('nginx-2', { default: true })).rejects.toThrow('IngressClass nginx is the default');
  const theirs = await create('theirs', { annotations: { 'kubernetes.io/ingress.class': 'nginx-2' } });
  await client
    .resource(ingresses)
    .updateStatus({ ...theirs, status: { loadBalancer: { ingress: [{ ip: '192.0.2.9' }] } } });
  await expect(serve('nginx-2')).rejects.toThrow('another controller serves the class');
  await expect(serve('nginx-2', { force: true })).resolves.toContain('like ingress-nginx (1 Ingress)');
});

test('a class is not served without the global restrictions of ingress-nginx', async () => {
  const { client } = await start();
  const serve = (name: string, options = {}) => serveClass(client, name, options, async () => {});
  const metadata = { name: 'controller', labels: { 'app.kubernetes.io/name': 'ingress-nginx' } };
  await client.resource(configmaps).create('default', { metadata, data: { 'whitelist-source-range': '10.0.0.0/8' } });
  await expect(serve('nginx')).rejects.toThrow('replaces whitelist-source-range');
  await expect(serve('nginx', { allowFrom: '10.0.0.0/8' })).resolves.toContain('to clients from 10.0.0.0/8');
  await expect(serve('nginx-2', { force: true })).resolves.toContain('Skiff serves');
});

test('the first Ingress of a file owns its host, in the check and when the class is served later', async () => {
  const { client, enable } = await start();
  const file = ['kube-public', 'default'].map((namespace) => ({
    ...ingressOf('web', { ingressClassName: 'nginx' }),
    metadata: { namespace, name: 'web' },
  }));
  const hidden = ({ ingresses: checked }: ReturnType<typeof judge>) =>
    checked
      .filter(({ findings }) => findings.some(({ reason }) => reason === 'PathConflict'))
      .map((one) => one.namespace);
  for (const one of file) await client.resource(ingresses).create(one.metadata.namespace, one);
  expect(hidden(judge(inventoryFrom(file)))).toEqual(['default']);
  expect(hidden(await judgeCluster(client, 'default', judge))).toEqual(['default']);
  await serveClass(client, 'nginx', {}, enable);
  const owners = async () => (await client.resource(configmaps).get(OWNERS.namespace, OWNERS.name)).data?.owners;
  await expect.poll(owners).toBe('web kube-public\n');
});

test('serving an internal class cautions until it has an address list', async () => {
  const { client, enable } = await start();
  const serve = (allowFrom?: string) => serveClass(client, 'nginx-internal', { allowFrom }, enable);
  await expect(serve('YOUR_CIDRS')).rejects.toThrow('--allow-from needs');
  expect(await serve()).toMatch(/\nCaution: .* serve nginx-internal --allow-from YOUR_CIDRS$/);
  await serve('10.0.0.0/8');
  expect(await serve()).toBe(
    'Skiff serves the class nginx-internal like ingress-nginx (0 Ingresses), to clients from 10.0.0.0/8.',
  );
});

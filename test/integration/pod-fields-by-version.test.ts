/** The pod fields that nodes act on from 1.38. The errors are those of kube-apiserver 1.38. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { nodeDeclaredFeatureValidator } from '../../src/control-plane/apiserver/admission-plugins/node-declared-features.ts';
import { findLosses } from '../../src/control-plane/apiserver/kube-storage/version-losses.ts';
import { MemoryStore } from '../../src/control-plane/store/memory.ts';
import { type Node, nodes, pods } from '../../src/kube/api/core/v1.gen.ts';
import { FakeClock } from '../../src/lib/async/clock.ts';
import { messageOf } from '../../src/lib/errors/message-of.ts';
import { type MemoryServer, memoryServer } from '../support/memory-server.ts';

let servers: Record<37 | 38, MemoryServer>;
let count = 0;

beforeAll(async () => {
  const start = (minor: 37 | 38) => memoryServer({ clock: new FakeClock(), minor, namespaces: ['test'] });
  servers = { 37: await start(37), 38: await start(38) };
});
afterAll(() => Promise.all(Object.values(servers).map((server) => server.close())));

const create = ({ client }: MemoryServer, container: object, spec: object = {}) =>
  client.resource(pods).create('test', {
    metadata: { name: `p${count++}` },
    spec: { containers: [{ name: 'c', image: 'i', ...container }], ...spec },
  });
const outcome = (write: Promise<unknown>) => write.then(() => 'accepted', messageOf);

const get = (fields: object) => ({ readinessProbe: { httpGet: { port: 80, ...fields } } });
const signal = (stopSignal: string) => ({ lifecycle: { stopSignal } });
const volume = (source: object) => ({ volumes: [{ name: 'v', ...source }] });
const key = (keyType: string) =>
  volume({ projected: { sources: [{ podCertificate: { signerName: 'example.com/a', keyType, keyPath: 'k' } }] } });

test.each<[object, object, string]>([
  [get({ protocol: 'HTTP2' }), {}, 'accepted'],
  [get({ protocol: 'HTTP3' }), {}, 'protocol: Unsupported value: "HTTP3": supported values: "HTTP1", "HTTP2"'],
  [get({ protocol: 'HTTP2', scheme: 'HTTPS', host: 'a' }), {}, 'Invalid value: "HTTP2": is only supported with HTTP'],
  [get({ protocol: 'HTTP2', host: 'a' }), {}, 'host: Invalid value: "a": must be empty when `protocol` is "HTTP2"'],
  [{ livenessProbe: { grpc: { port: 1, mode: 'TLS' } } }, {}, 'accepted'],
  [
    { livenessProbe: { grpc: { port: 1, mode: '' } } },
    {},
    'mode: Unsupported value: "": supported values: "Plaintext"',
  ],
  [signal('SIGRTMAX-1'), { os: { name: 'linux' } }, 'accepted'],
  [signal('SIGINT'), {}, 'stopSignal: Forbidden: may not be set for containers with empty `spec.os.name`'],
  [signal('INT'), { os: { name: 'linux' } }, 'Unsupported value: "INT": supported values: "SIGABRT", "SIGALRM"'],
  [signal('SIGINT'), { os: { name: 'windows' } }, 'supported values: "SIGKILL", "SIGTERM"'],
  [{}, volume({ emptyDir: { mode: 0o1777 } }), 'accepted'],
  [{}, volume({ emptyDir: { mode: 0o2000 } }), 'mode: Invalid value: 1024: must be a number between 0 and 01777'],
  [{ volumeMounts: [{ name: 'v', mountPath: '/v' }] }, key('MLDSA65'), 'accepted'],
  [{}, key('MLDSA1'), '"ED25519", "MLDSA44", "MLDSA65", "MLDSA87"'],
])('1.38 validates %j %j', async (container, spec, expected) => {
  expect(await outcome(create(servers[38], container, spec))).toContain(expected);
});

test('1.37 has no ML-DSA keys', async () => {
  expect(await outcome(create(servers[37], {}, key('MLDSA65')))).toMatch(/Unsupported value: "MLDSA65".*"ED25519"$/);
});

test.each([
  [37, undefined],
  [38, 'HTTP1'],
] as const)('1.%i gives probes and hooks the protocol %s', async (minor, protocol) => {
  const { spec } = await create(servers[minor], { ...get({}), lifecycle: { preStop: { httpGet: { port: 80 } } } });
  const [main] = spec.containers;
  expect([main?.readinessProbe?.httpGet?.protocol, main?.lifecycle?.preStop?.httpGet?.protocol]).toEqual([
    protocol,
    protocol,
  ]);
});

test('a pod of 1.37 can be updated in 1.38, and only HTTP2 is lost on the way back', async () => {
  const clock = new FakeClock();
  const store = new MemoryStore({ clock });
  const before = await memoryServer({ clock, store, minor: 37, namespaces: ['test'] });
  onTestFinished(() => before.close());
  const old = await create(before, get({}));
  const after = await memoryServer({ clock, store, minor: 38 });
  onTestFinished(() => after.close());
  const labelled = { ...old, metadata: { ...old.metadata, labels: { a: 'b' } } };
  expect((await after.client.resource(pods).update(labelled)).metadata.generation).toBe(1);
  const { metadata } = await create(after, get({ protocol: 'HTTP2' }));
  for (const to of [37, 36] as const)
    expect(await findLosses(store, undefined, { from: 38, to })).toMatchObject([
      { what: 'spec.containers[*].readinessProbe.httpGet.protocol', example: `test/${metadata.name}`, count: 1 },
    ]);
});

const memory = { name: 'm', emptyDir: { medium: 'Memory', sizeLimit: '1Mi' } };
const disk = { name: 'd', emptyDir: { sizeLimit: '1Mi' } };
const larger = [{ name: 'm', emptyDir: { medium: 'Memory', sizeLimit: '2Mi' } }, disk];

async function resize(server: MemoryServer, volumes: readonly object[], spec: object = {}) {
  const { metadata } = await create(server, {}, { volumes: [memory, disk], ...spec });
  const patch = { type: 'merge', body: { spec: { volumes } } } as const;
  return server.client.resource(pods).patch('test', metadata.name, patch, { subresource: 'resize' });
}

test.each<[readonly object[], string]>([
  [[{ name: 'm', emptyDir: { medium: 'Memory' } }, disk], 'accepted'],
  [[memory, { name: 'd', emptyDir: { sizeLimit: '1048576' } }], 'accepted'],
  [[memory, { name: 'd', emptyDir: {} }], 'volumes[1].emptyDir.sizeLimit: Forbidden: sizeLimit is only mutable for'],
  [[memory], 'spec.volumes: Forbidden: volumes may not be added or removed on resize'],
  [[disk, memory], 'spec.volumes[0].name: Forbidden: volumes may not be renamed or reordered on resize'],
  [[memory, { name: 'd', hostPath: { path: '/' } }], 'spec.volumes[1]: Forbidden: only sizeLimit of memory-backed'],
])('1.38 validates a resize to the volumes %j', async (volumes, expected) => {
  expect(await outcome(resize(servers[38], volumes))).toContain(expected);
});

test.each([
  [37, '1Mi'],
  [38, '2Mi'],
] as const)('a resize in 1.%i leaves a memory volume with %s', async (minor, sizeLimit) => {
  expect((await resize(servers[minor], larger)).spec.volumes?.[0]?.emptyDir?.sizeLimit).toBe(sizeLimit);
});

test('a resize of a volume needs a node that declares it', async () => {
  const admission = [nodeDeclaredFeatureValidator({ node: () => node })];
  const server = await memoryServer({ clock: new FakeClock(), minor: 38, namespaces: ['test'], admission });
  onTestFinished(() => server.close());
  const node: Node = await server.client.resource(nodes).create('', { metadata: { name: 'n' } });
  expect(await outcome(resize(server, larger, { nodeName: 'n' }))).toContain(
    'requires features InPlacePodVerticalScalingMemoryBackedVolumes',
  );
});

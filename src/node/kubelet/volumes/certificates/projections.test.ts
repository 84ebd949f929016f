import { createPrivateKey, X509Certificate } from 'node:crypto';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { type MemoryServer, memoryServer } from '../../../../../test/support/memory-server.ts';
import { certificate, denied, HOUR, issued, SIGNER } from '../../../../../test/support/pod-signer.ts';
import {
  clustertrustbundles,
  type PodCertificateRequest,
  podcertificaterequests,
} from '../../../../kube/api/certificates/v1.gen.ts';
import {
  nodes,
  type Pod,
  type ProjectedVolumeSource,
  pods,
  serviceaccounts,
} from '../../../../kube/api/core/v1.gen.ts';
import { Informer } from '../../../../kube/client/informer.ts';
import { FakeClock, settle } from '../../../../lib/async/clock.ts';
import { silent as log } from '../../../../lib/log.ts';
import { pemBlocks } from '../../../../lib/x509/pem-blocks.ts';
import { ObjectCache } from '../object-cache.ts';
import { type PayloadSources, projectedPayload } from '../payload.ts';
import type { ReportWarning } from '../util/report-warning.ts';
import { ServiceAccountTokens } from '../util/tokens.ts';
import { PodCertificates } from './pod-certificates.ts';
import { TrustBundles } from './trust-bundles.ts';

let clock: FakeClock;
let server: MemoryServer;
let sources: PayloadSources;
let pod: Pod;
let signer: Informer<PodCertificateRequest>;
let answer: typeof denied;
const onChange = vi.fn();
const warn = vi.fn<ReportWarning>();
const reasons = () => warn.mock.calls.map(([, reason]) => reason);

beforeEach(async () => {
  clock = new FakeClock();
  server = await memoryServer({ clock, minor: 38, namespaces: ['test'] });
  const { client } = server;
  const dependencies = { clock, log, random: () => 0 };
  onChange.mockClear();
  warn.mockClear();
  sources = {
    objects: new ObjectCache(client, dependencies, onChange),
    tokens: new ServiceAccountTokens(client, clock, dependencies.random),
    trustBundles: new TrustBundles(client, dependencies, onChange),
    certificates: new PodCertificates(client, dependencies, onChange, warn),
    allocatable: { cpu: '1', memory: '1Gi', ephemeralStorage: '1Gi' },
  };
  await client.resource(nodes).create('', { metadata: { name: 'n' } });
  await client.resource(serviceaccounts).create('test', { metadata: { name: 'app' } });
  const spec = { nodeName: 'n', serviceAccountName: 'app', containers: [{ name: 'c', image: 'i' }] };
  pod = await client.resource(pods).create('test', { metadata: { name: 'p' }, spec });
  answer = issued;
  const api = client.resource(podcertificaterequests);
  signer = new Informer(api, {}, dependencies);
  signer.addHandler({ onAdd: (request) => void api.updateStatus(answer(request, clock.now())) });
  signer.start();
});
afterEach(async () => {
  signer.stop();
  sources.trustBundles.stop();
  sources.certificates.stop();
  await server.close();
});

async function project(volume: ProjectedVolumeSource) {
  const { payload, refreshAt } = await projectedPayload(sources, pod, 'v', volume);
  return { payload, refreshAt, text: (path: string) => Buffer.from(payload.get(path)?.data ?? []).toString() };
}

const identity = (keyType = 'ECDSAP256') =>
  project({
    sources: [
      {
        podCertificate: {
          signerName: SIGNER,
          keyType,
          credentialBundlePath: 'both',
          keyPath: 'key',
          certificateChainPath: 'chain',
        },
      },
    ],
  });

test.each(['ECDSAP256', 'ECDSAP521', 'ED25519'])('projects an %s key with its certificate', async (keyType) => {
  const { text, refreshAt } = await identity(keyType);
  expect(new X509Certificate(text('chain')).checkPrivateKey(createPrivateKey(text('key')))).toBe(true);
  expect(text('both')).toBe(text('key') + text('chain'));
  expect(refreshAt).toBe(clock.now() + HOUR);
});

test.each(['MLDSA44', 'MLDSA65', 'MLDSA87'])('projects an %s key as its seed', async (keyType) => {
  const { text } = await identity(keyType);
  const key = createPrivateKey(text('key'));
  expect(key.asymmetricKeyType).toBe(keyType.replace('MLDSA', 'ml-dsa-'));
  expect(new X509Certificate(text('chain')).checkPrivateKey(key)).toBe(true);
  expect(pemBlocks(text('key')).map(({ bytes }) => bytes.length)).toEqual([54]);
});

test('leaves out text between the certificates of a chain', async () => {
  answer = (request, now) => {
    const { status, ...rest } = issued(request, now);
    return { ...rest, status: { ...status, certificateChain: `# a comment\n${status?.certificateChain}trailer` } };
  };
  expect((await identity()).text('chain')).toMatch(/^-----BEGIN .*-----\n$/s);
});

test('closes a credential to others once a user owns it', async () => {
  const sources = [{ clusterTrustBundle: { path: 'a', name: 'b', optional: true } }];
  const modeOf = async (defaultUser?: number) => (await project({ defaultUser, sources })).payload.get('a')?.mode;
  expect([await modeOf(), await modeOf(2)]).toEqual([0o644, 0o600]);
});

test('renews with a new key, and keeps the certificate until it expires if that is denied', async () => {
  const first = (await identity()).text('key');
  expect((await identity()).text('key')).toBe(first);
  expect(signer.store.size).toBe(1);
  await clock.advance(HOUR);
  await identity();
  await settle();
  const second = (await identity()).text('key');
  expect(second).not.toBe(first);
  expect(onChange).toHaveBeenLastCalledWith(pod.metadata.uid);

  answer = denied;
  await clock.advance(HOUR);
  await identity();
  await settle();
  const kept = await identity();
  expect([kept.text('key'), kept.refreshAt]).toEqual([second, clock.now() + 60_000]);
  expect(reasons()).toEqual(['Denied']);
  await clock.advance(10 * 60_000);
  await identity();
  expect(reasons()).toEqual(['Denied', 'CertificateOverdueForRefresh']);
  await clock.advance(HOUR);
  await expect(identity()).rejects.toThrow(/PodCertificateRequest req-/);
  expect(reasons()).toEqual(['Denied', 'CertificateOverdueForRefresh', 'CertificateExpired']);
});

test('reports a denial, and asks again only after the request has expired', async () => {
  answer = denied;
  await expect(identity()).rejects.toThrow('is Denied: reason="Test" message="by the test"');
  answer = issued;
  await expect(identity()).rejects.toThrow('is Denied');
  await clock.advance(15 * 60_000);
  expect((await identity()).text('chain')).toContain('BEGIN CERTIFICATE');
});

test('merges the selected trust bundles without duplicates, and follows changes', async () => {
  const [a, b] = [certificate('a'), certificate('b')];
  const create = (name: string, trustBundle: string, live: string) =>
    server.client.resource(clustertrustbundles).create('', {
      metadata: { name: `example.com:pods:${name}`, labels: { live } },
      spec: { signerName: SIGNER, trustBundle },
    });
  const anchors = async (source: object) =>
    (await project({ sources: [{ clusterTrustBundle: { path: 'ca', ...source } }] })).text('ca');
  await expect(anchors({ name: 'absent' })).rejects.toThrow('clustertrustbundle "absent" not found');
  expect(await anchors({ name: 'absent', optional: true })).toBe('');
  await create('one', `# a comment\n${a}`, 'yes');
  await create('two', b + a, 'no');
  await settle();
  expect(onChange).toHaveBeenCalledWith(pod.metadata.uid);
  expect(await anchors({ name: 'example.com:pods:one' })).toBe(a);
  expect(await anchors({ signerName: SIGNER, labelSelector: { matchLabels: { live: 'yes' } } })).toBe(a);
  expect(await anchors({ signerName: SIGNER, labelSelector: {} })).toBe([a, b].sort().join(''));
  await expect(anchors({ signerName: SIGNER })).rejects.toThrow('matched zero');
});

test("a file's user overrides defaultUser, which overrides runAsUser", async () => {
  pod = { ...pod, spec: { ...pod.spec, securityContext: { runAsUser: 1 } } };
  const bundle = (path: string, user?: number) => ({ clusterTrustBundle: { path, name: 'b', optional: true, user } });
  const downwardAPI = { items: [{ path: 'name', fieldRef: { fieldPath: 'metadata.name' } }] };
  const owners = async (defaultUser?: number) =>
    [...(await project({ defaultUser, sources: [bundle('a'), bundle('b', 3), { downwardAPI }] })).payload.values()].map(
      ({ owner }) => owner,
    );
  expect(await owners()).toEqual([1, 3, undefined]);
  expect(await owners(2)).toEqual([2, 3, 2]);
});

test('refuses a volume that repeats a source or an item beyond 64 MiB', async () => {
  pod = { ...pod, metadata: { ...pod.metadata, annotations: { a: 'x'.repeat(256 << 10) } } };
  const fieldRef = { fieldPath: "metadata.annotations['a']" };
  const items = Array.from({ length: 257 }, (_, i) => ({ path: `f${i}`, fieldRef }));
  const repeated = items.map((item) => ({ downwardAPI: { items: [item] } }));
  expect((await project({ sources: repeated.slice(1) })).payload.size).toBe(256);
  await expect(project({ sources: repeated })).rejects.toThrow('exceed 64 MiB');
  await expect(project({ sources: [{ downwardAPI: { items } }] })).rejects.toThrow('exceed 64 MiB');
});

test('requests no further certificates for a pod that is being deleted', async () => {
  const deletion = new AbortController();
  signer.addHandler({ onAdd: () => deletion.abort(new Error('deleted')) });
  const source = (keyPath: string) => ({ podCertificate: { signerName: SIGNER, keyType: 'ED25519', keyPath } });
  const volume = { sources: ['a', 'b', 'c'].map(source) };
  await expect(projectedPayload(sources, pod, 'v', volume, deletion.signal)).rejects.toThrow('deleted');
  expect(signer.store.size).toBe(1);
});

import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { memoryServer } from '../../../../test/support/memory-server.ts';
import { certificatesigningrequests } from '../../../kube/api/certificates/v1.gen.ts';
import { FakeClock, settle } from '../../../lib/async/clock.ts';
import { silent } from '../../../lib/log.ts';
import { createCertificate, generateKey, parseCertificateRequest } from '../../../lib/x509/x509.ts';
import { CertificateManager, rotationTime } from './manager.ts';

const day = 86_400_000;
const signingKey = generateKey();
let clock: FakeClock;
let dir: string;
let server: Awaited<ReturnType<typeof memoryServer>>;
let manager: CertificateManager;
beforeEach(async () => {
  clock = new FakeClock();
  dir = mkdtempSync(join(tmpdir(), 'skiff-manager-'));
  server = await memoryServer({ clock });
  manager = make();
});
afterEach(async () => {
  await manager.stop();
  await server.close();
  rmSync(dir, { recursive: true });
});

const make = () =>
  new CertificateManager({
    name: 'kubelet-server',
    dir,
    signerName: 'kubernetes.io/kubelet-serving',
    usages: ['digital signature', 'server auth'],
    template: {
      subject: { commonName: 'system:node:n1', organizations: ['system:nodes'] },
      names: { dns: ['n1'], ips: ['192.0.2.7'] },
    },
    client: () => server.client,
    annotateAfterExpiry: ({ cert }) => ({ cert }),
    clock,
    log: silent,
    random: () => 0,
  });

const rest = async () => {
  for (let i = 0; i < 20; i++) await settle();
};

/** Signs, denies or ignores the pending CSRs, and returns the number of all CSRs. */
async function answer(how: 'sign' | 'deny' | 'look', signedAt = clock.now()): Promise<number> {
  await rest();
  const resource = server.client.resource(certificatesigningrequests);
  const { items } = await resource.list('');
  for (const object of items) {
    if (how === 'look' || object.status.certificate || object.status.conditions) continue;
    const { subject, names, publicKey } = parseCertificateRequest(
      Buffer.from(object.spec.request, 'base64').toString(),
    );
    const certificate = createCertificate({
      subject,
      names,
      publicKey,
      signingKey: signingKey.privateKey,
      notBefore: signedAt,
      notAfter: signedAt + 100 * day,
      usages: ['digital signature'],
      extendedUsages: ['server auth'],
    });
    const conditions = [{ type: 'Denied', status: 'True', reason: 'No', message: 'never' }];
    if (how === 'deny')
      await resource.updateSubresource('', object.metadata.name, 'approval', { ...object, status: { conditions } });
    else
      await resource.updateStatus({ ...object, status: { certificate: Buffer.from(certificate).toString('base64') } });
  }
  await rest();
  return items.length;
}
const end = () => new X509Certificate(manager.current?.cert ?? '').validToDate.getTime();

test('requests a certificate, stores it privately, and rotates it after 70 % of its lifetime', async () => {
  manager.start();
  expect(await answer('sign')).toBe(1);
  expect((await manager.first()).cert).toBe(manager.current?.cert);
  expect(statSync(manager.path).mode & 0o777).toBe(0o600);
  expect(end()).toBe(clock.now() + 100 * day);
  const told: string[] = [];
  manager.onChange(({ cert }) => told.push(cert));
  await clock.advance(69 * day);
  expect(await answer('look')).toBe(1);
  await clock.advance(1 * day);
  expect(await answer('sign')).toBe(2);
  expect(end()).toBe(clock.now() + 100 * day);
  expect(told).toEqual([manager.current?.cert]);
});

test('reuses the stored certificate unless it is corrupt or expired', async () => {
  manager.start();
  await answer('sign');
  const { cert } = await manager.first();
  await manager.stop();
  expect(make().current?.cert).toBe(cert);
  await clock.advance(101 * day);
  expect(make().current).toBeUndefined();
  writeFileSync(manager.path, 'nonsense');
  expect(make().current).toBeUndefined();
});

test('retries with backoff after a denial', async () => {
  manager.start();
  await answer('deny');
  expect(await answer('look')).toBe(1);
  await clock.advance(2_000);
  expect(await answer('sign')).toBe(2);
  expect(manager.current).toBeDefined();
  expect(manager.failures).toBe(1);
});

test('renew requests a new certificate at once', async () => {
  manager.start();
  await answer('sign');
  const first = manager.current;
  manager.renew();
  await answer('sign');
  expect(manager.current).not.toEqual(first);
  expect(await answer('look')).toBe(2);
});

test('the rotation time is a fraction of the lifetime', () => {
  const pair = {
    cert: createCertificate({
      subject: { commonName: 'x', organizations: [] },
      ...signingKey,
      signingKey: signingKey.privateKey,
      notBefore: 0,
      notAfter: 100 * day,
      usages: ['digital signature'],
    }),
    key: '',
  };
  expect(rotationTime(pair, 0.7)).toBe(70 * day);
  expect(rotationTime(pair, 0.9)).toBe(90 * day);
});

test('abandons a pending request when the names change', async () => {
  manager.start();
  expect(await answer('look')).toBe(1);
  manager.setNames({ dns: ['n1'], ips: ['192.0.2.8'] });
  expect(await answer('sign')).toBe(2);
  expect(new X509Certificate(manager.current?.cert ?? '').subjectAltName).toBe('DNS:n1, IP Address:192.0.2.8');
});

test('offers an expired certificate for the request that replaces it, and for no other', async () => {
  const annotations = async () =>
    (await server.client.resource(certificatesigningrequests).list('')).items.map(
      ({ metadata }) => metadata.annotations,
    );
  manager.start();
  await answer('sign');
  const cert = manager.current?.cert;
  await manager.stop();
  await clock.advance(101 * day);
  manager = make();
  expect(manager.current).toBeUndefined();
  manager.start();
  await answer('sign');
  manager.renew();
  expect(await answer('look')).toBe(3);
  expect((await annotations()).filter(Boolean)).toEqual([{ cert }]);
});

test('replaces a certificate that is not yet valid, and backs off while the new ones are not either', async () => {
  manager.start();
  await answer('sign', clock.now() + day);
  expect(await answer('look')).toBe(1);
  await clock.advance(15_000);
  expect(await answer('sign', clock.now() + day)).toBe(2);
  await clock.advance(29_000);
  expect(await answer('look')).toBe(2);
  await clock.advance(1000);
  expect(await answer('sign')).toBe(3);
  await clock.advance(day);
  expect(await answer('look')).toBe(3);
});

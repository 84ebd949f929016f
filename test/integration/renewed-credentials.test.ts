import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { endpointOf, issueToken } from '../../src/addons/federation/members/credentials.ts';
import { Member } from '../../src/addons/federation/members/member.ts';
import { newTestCertificate, testCertificate } from '../../src/control-plane/apiserver/http/server.testing.ts';
import { configmaps, namespaces, secrets, serviceaccounts } from '../../src/kube/api/core/v1.gen.ts';
import { inClusterConfig, loadConfig } from '../../src/kube/client/http/load-config.ts';
import { readWebhookKubeconfig } from '../../src/kube/component-base/webhook/kubeconfig.ts';
import { type Logger, silent } from '../../src/lib/log.ts';
import { SuspendableClock } from '../support/suspendable-clock.ts';
import { startApiServer } from '../support/test-api-server.ts';

const [first, second] = [testCertificate(), newTestCertificate('second')];

test('clients follow the certificate files of a kubeconfig or a pod, unless they are half written', () => {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-pem-'));
  let now = 0;
  const time = vi.spyOn(performance, 'now').mockImplementation(() => now);
  onTestFinished(() => {
    time.mockRestore();
    rmSync(dir, { recursive: true });
  });
  const write = (files: Record<string, string>) => {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text);
    now += 61_000;
  };
  const config = JSON.stringify({
    'current-context': 'a',
    contexts: [{ name: 'a', context: { cluster: 'a', user: 'a' } }],
    clusters: [{ name: 'a', cluster: { server: 'https://127.0.0.1', 'certificate-authority': 'ca.crt' } }],
    users: [{ name: 'a', user: { 'client-certificate': 'cert', 'client-key': 'key' } }],
  });
  write({ config, namespace: 'a', 'ca.crt': first.cert, ...first });
  const kubeconfig = join(dir, 'config');
  const client = loadConfig({ kubeconfig, env: {} });
  const webhook = readWebhookKubeconfig(kubeconfig, '--flag');
  const pod = inClusterConfig({ KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: '1' }, dir);
  const expectAll = ({ cert, key }: typeof first) =>
    expect([client, webhook, pod]).toMatchObject([{ ca: cert, cert, key }, { ca: cert, cert, key }, { ca: cert }]);

  write({ cert: second.cert });
  expectAll(first);
  write({ key: second.key, 'ca.crt': '' });
  expectAll(first);
  write({ 'ca.crt': second.cert });
  expectAll(second);
  rmSync(join(dir, 'ca.crt'));
  write({});
  expectAll(second);
  expect(Object.assign(client, { ca: 'mine' }).ca).toBe('mine');
});

test("the hub follows the CAs that a member publishes, if they verify the member's server", async () => {
  // One server is both, and no controller publishes a CA.
  await using api = await startApiServer();
  const hub = api.plane.client('test');
  const clock = new SuspendableClock();
  const access = 'skiff-hub-id';
  await hub.resource(namespaces).create('', { metadata: { name: access } });
  await hub.resource(serviceaccounts).create(access, { metadata: { name: 'hub' } });
  await hub.resource(configmaps).create(access, { metadata: { name: 'kube-root-ca.crt' } });
  const endpoint = { server: `https://127.0.0.1:${api.port}`, ca: first.cert };
  const secret = await hub
    .resource(secrets)
    .create('kube-system', await issueToken(hub, 'id', 'a', endpoint, clock.now()));
  const warn = vi.fn();
  const log: Logger = Object.assign(Object.create(silent), { warn, child: () => log });
  const member = new Member({
    name: 'a',
    hubId: 'id',
    hub,
    secret,
    clock,
    log,
    namespaceMetadata: () => undefined,
    isPaused: () => false,
    wanted: () => 'unknown',
    plannedKeys: () => [],
    onProgress() {},
    onProbe() {},
  });
  await using _ = { [Symbol.asyncDispose]: () => member.stop() };
  await member.probed;
  const stored = () => hub.resource(secrets).get('kube-system', secret.metadata.name);
  const publish = async (ca: string) => {
    await hub
      .resource(configmaps)
      .patch(access, 'kube-root-ca.crt', { type: 'merge', body: { data: { 'ca.crt': ca } } });
    clock.jump(60_000);
  };
  const copy = async () => {
    await clock.advance(2000);
    return endpointOf(await stored()).ca;
  };

  for (const ca of [second.cert + first.cert, first.cert]) {
    await publish(ca);
    await expect.poll(copy).toBe(ca);
    // No new Member is needed.
    expect(member.useSecret(await stored())).toBe(true);
  }
  await publish(second.cert);
  await expect.poll(() => copy().then(() => JSON.stringify(warn.mock.calls))).toMatch(/certificate.*cannot follow/);
  expect(await copy()).toBe(first.cert);
});

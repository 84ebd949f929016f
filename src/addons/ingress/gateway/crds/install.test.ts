import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { dump } from 'js-yaml';
import { afterAll, afterEach, beforeEach, expect, test } from 'vitest';
import { smallCrd } from '../../../../../test/support/gateway-api.ts';
import { listen } from '../../../../../test/support/haproxy.ts';
import { memoryControlPlane } from '../../../../../test/support/memory-control-plane.ts';
import { customresourcedefinitions } from '../../../../kube/api/apiextensions/v1.gen.ts';
import { realClock as clock } from '../../../../lib/async/clock.ts';
import { allTypes, gatewayclasses, gateways } from '../api/resources.ts';
import { STANDARD_BUNDLE } from './bundle.ts';
import { installCrds } from './install.ts';

const files = { gatewayclasses: dump(smallCrd(gatewayclasses)), gateways: dump(smallCrd(gateways)) };
let served: Record<string, string>;
const server = createServer(({ url = '' }, response) => {
  const text = served[/_(\w+)\.yaml$/.exec(url)?.[1] ?? ''];
  response.writeHead(text ? 200 : 404).end(text);
});
const bundle = {
  version: STANDARD_BUNDLE.version,
  url: `http://127.0.0.1:${await listen(server)}`,
  checksums: Object.fromEntries(
    Object.entries(files).map(([name, text]) => [name, createHash('sha256').update(text).digest('hex')]),
  ),
};
const dir = mkdtempSync(join(tmpdir(), 'skiff-crds-'));
let plane: Awaited<ReturnType<typeof memoryControlPlane>>;

beforeEach(async () => {
  served = { ...files };
  plane = await memoryControlPlane({ available: [], disabled: [], serviceClusterIpRange: '10.96.0.0/16' });
});
afterEach(() => plane.stop());
afterAll(() => {
  server.close();
  rmSync(dir, { recursive: true });
});

const install = (file?: string) => installCrds(plane.client, { file, clock, env: {} }, bundle);
const installed = async () => (await plane.client.resource(customresourcedefinitions).list('')).items;
function release(text: string, encoding: BufferEncoding = 'utf8') {
  writeFileSync(join(dir, 'install.yaml'), text, encoding);
  return join(dir, 'install.yaml');
}
const releaseText = `# Licence\n${Object.values(files)
  .map((text) => `---\n#\n# a file\n#\n${text}`)
  .join('')}`;

test('pins every kind that the controller reads', () => {
  expect(Object.keys(STANDARD_BUNDLE.checksums).sort()).toEqual(allTypes.map(({ resource }) => resource).sort());
});

test('downloads the missing CRDs and keeps the existing ones', async () => {
  await plane.client.resource(customresourcedefinitions).create('', smallCrd(gateways, 'v1.7.0'));
  expect(await install()).toEqual([
    'Installed 1 of the 2 CRDs of Gateway API v1.6.3.',
    expect.stringContaining('--take-ownership'),
    'Kept the existing CRD gateways.gateway.networking.k8s.io (v1.7.0).',
  ]);
  expect((await plane.client.resource(gatewayclasses).list('')).items).toEqual([]);
  served = {};
  expect(await install()).toContain('The Gateway API CRDs exist already.');
});

test('installs nothing unless every download is intact', async () => {
  for (const [text, message] of [
    [`${files.gateways}# changed\n`, 'does not have the expected checksum'],
    ['', 'status 404; pass standard-install.yaml'],
    ['x'.repeat(3_000_000), 'more than 2 MiB'],
  ] as const) {
    served.gateways = text;
    await expect(install()).rejects.toThrow(message);
  }
  await expect(install(release(releaseText.replace('Namespaced', 'Cluster')))).rejects.toThrow(
    'unmodified CRD gateways',
  );
  expect(await installed()).toEqual([]);
});

test('reads a release file in UTF-16 with CRLF, without downloading', async () => {
  served = {};
  await install(release(`\ufeff${releaseText.replaceAll('\n', '\r\n')}`, 'utf16le'));
  expect(await installed()).toHaveLength(2);
});

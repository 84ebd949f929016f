import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { nodeLogins } from './node-login.ts';

function logins(files: Record<string, string>, config = '', plugin = 'io.containerd.grpc.v1.cri') {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-login-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const registry = `[plugins."${plugin}".registry]\nconfig_path = '${dir}/missing:${dir}'\n${config}`;
  for (const [name, text] of Object.entries({ ...files, 'config.toml': registry })) {
    mkdirSync(dirname(join(dir, name)), { recursive: true });
    writeFileSync(join(dir, name), text);
  }
  return nodeLogins(dir, 'r.test:5000');
}

test('mirrors and CAs are no login', async () => {
  const hosts = 'server = "https://r.test:5000"\n[host."https://mirror.test"]\nca = "ca.crt"';
  expect(await logins({ 'r.test:5000/hosts.toml': hosts, 'r.test:5000/ca.crt': 'ca', 'other/a.key': 'key' })).toEqual(
    [],
  );
});

test.each(['io.containerd.grpc.v1.cri', 'io.containerd.cri.v1.images'])('a password in %s is a login', async (plugin) =>
  expect(await logins({}, 'configs."mirror.test".auth.password = "secret"', plugin)).toEqual(['{"password":"secret"}']),
);

test.each<Record<string, string>>([
  { 'r.test:5000/hosts.toml': '[host."https://a".header]\nauthorization = "secret"' },
  { 'r.test_5000_/hosts.toml': 'client = [["c.pem", "../k.pem"]]', 'r.test_5000_/c.pem': '', 'k.pem': 'secret' },
  { '_default/hosts.toml': '[host."https://a"]\nclient = "both.pem"', '_default/both.pem': 'secret' },
  { 'r.test:5000/client.key': 'secret' },
])('a header or a client key is a login (case %#)', async (files) =>
  expect((await logins(files)).join()).toContain('secret'),
);

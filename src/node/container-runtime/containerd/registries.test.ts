import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../../test/support/backup-fixture.ts';
import { silent } from '../../../lib/log.ts';
import { refreshRegistries, registryFiles } from './registries.ts';
import type { RegistryFlags } from './registry-flags.ts';

const files = (flags: RegistryFlags) => Object.fromEntries(registryFiles(flags, (file) => `<${file}>`));

test('mirrors keep their order and use the CA given for their own host', () => {
  const registryMirror = [
    'https://b.example/v2/hub',
    'index.docker.io=http://a.example:5000',
    'http://a.example:5000/',
  ];
  expect(files({ registryMirror, registryCa: ['b.example=/one.pem', 'b.example=/two.pem'] })).toEqual({
    'b.example/ca.crt': '</one.pem></two.pem>',
    'b.example/hosts.toml': 'server = "https://b.example"\nca = "../b.example/ca.crt"\n\n[host]\n',
    'docker.io/hosts.toml': `server = "https://registry-1.docker.io"

[host."https://b.example/v2/hub"]
capabilities = [ "pull", "resolve" ]
ca = "../b.example/ca.crt"
override_path = true

[host."http://a.example:5000"]
capabilities = [ "pull", "resolve" ]
`,
  });
});

test.each<RegistryFlags>([
  { insecureRegistry: ['../etc'] },
  { insecureRegistry: ['10.0.0.0/8'] },
  { insecureRegistry: ['a.example:70000'] },
  { insecureRegistry: ['a"\nskip_verify = true'] },
  { insecureRegistry: ['user:hunter2@a.example'] },
  { registryMirror: ['a.example'] },
  { registryMirror: ['http://a.example/,http://b.example'] },
  { registryMirror: ['https://user:hunter2@a.example'] },
  { registryCa: ['ca.pem'] },
])('%j is refused by flag name, without quoting a password', (flags) => {
  expect(() => files(flags)).toThrow(/^--[a-z-]+: (?!.*hunter2)/);
});

test("the copy of a registry's CA follows its source, unless that is damaged", () => {
  const dir = scratchDirectory();
  const refresh = (pem: string) => {
    writeFileSync(join(dir, 'ca.pem'), pem);
    refreshRegistries(
      { registryCa: [`a.example=${dir}/ca.pem`] },
      { dataDir: dir, runDir: join(dir, 'run'), log: silent },
    );
  };
  for (const pem of rootCertificates.slice(0, 2)) {
    refresh(pem);
    expect(() => refresh('')).toThrow('has no certificate');
    expect(readFileSync(join(dir, 'run/certs.d/flags/a.example/ca.crt'), 'utf8')).toBe(
      String(new X509Certificate(pem)),
    );
  }
});

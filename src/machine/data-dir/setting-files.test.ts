import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { SettingValues } from '../settings/values.ts';
import { nestedFiles } from './nested-files.ts';

test('follows the paths in an admission configuration, each relative to its own file', () => {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-nested-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  mkdirSync(join(dir, 'hook'));
  writeFileSync(
    join(dir, 'a.yaml'),
    '\ufeffplugins:\r\n- {name: A, path: hook/b.yaml}\r\n- {name: B, path: a.yaml}\r\n',
  );
  writeFileSync(join(dir, 'hook/b.yaml'), 'imagePolicy: {kubeConfigFile: kubeconfig}');
  writeFileSync(join(dir, 'hook/kubeconfig'), 'clusters: [{cluster: {certificate-authority: ../ca.crt}}]');
  const flags = ['admission-control-config-file', 'audit-policy-file'].map((name) => `${name}=${dir}/a.yaml`);
  expect([...nestedFiles(new SettingValues(flags))]).toEqual([
    [
      'admission-control-config-file',
      ['hook/b.yaml', 'hook/kubeconfig', 'ca.crt', 'a.yaml'].map((name) => join(dir, name)),
    ],
  ]);
});

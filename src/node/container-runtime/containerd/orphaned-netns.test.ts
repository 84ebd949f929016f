import { randomUUID } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { orphanedNetns } from './orphaned-netns.ts';

test.skipIf(process.platform !== 'linux')("removes only containerd's namespaces that nothing uses", async () => {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-netns-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const newName = () => `cni-${randomUUID()}`;
  const [ofSandbox, ofProcess, leaked] = [newName(), newName(), newName()];
  for (const name of [ofSandbox, leaked, 'cni-of-a-pod']) writeFileSync(join(dir, name), '');
  symlinkSync('/proc/self/ns/net', join(dir, ofProcess));
  const metadata = { name: '', uid: '', namespace: '', attempt: 0 };
  const sandbox = { id: 's', state: 'SANDBOX_NOTREADY', metadata, createdAt: '', labels: {}, annotations: {} } as const;
  const cri = {
    isCreatingSandbox: false,
    listPodSandbox: async () => [sandbox],
    sandboxInfo: async () => ({ netns: join(dir, ofSandbox) }),
  };
  expect(await orphanedNetns(dir, { ...cri, isCreatingSandbox: true })).toEqual([]);
  for (const leak of await orphanedNetns(dir, cri)) await leak.remove();
  expect(readdirSync(dir).sort()).toEqual([ofSandbox, ofProcess, 'cni-of-a-pod'].sort());
});

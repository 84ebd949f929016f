import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { unmet, whyNoNamespaces } from '../../../../test/support/hosts/requirements.ts';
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

test.skipIf(unmet(whyNoNamespaces()))("unmounts a leak, but not a link's target", () => {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-netns-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const collect = `
    const { orphanedNetns } = await import('${import.meta.dirname}/orphaned-netns.ts');
    for (const leak of await orphanedNetns('.', { listPodSandbox: async () => [] })) await leak.remove();`;
  const [leaked, link] = [randomUUID(), randomUUID()];
  const script = `
    mkdir mine; mount -t tmpfs tmpfs mine; touch mine/kept cni-${leaked}; ln -s mine cni-${link}
    unshare --net=cni-${leaked} true; "$@"; find . -type f`;
  const command = ['--mount', 'sh', '-ec', script, 'sh', process.execPath, '--input-type=module', '-e', collect];
  expect(execFileSync('unshare', command, { cwd: dir, encoding: 'utf8' })).toBe('./mine/kept\n');
});

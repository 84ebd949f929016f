import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { container, instance, runtime, sandbox } from '../container/fixtures.testing.ts';
import { carryLayer } from './carry-over.ts';
import { keepLayers, keptLayer } from './kept-layers.ts';

function temporary(parent: string): string {
  const dir = mkdtempSync(join(parent, 'skiff-layer-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  return dir;
}

const otherDisk = process.platform === 'linux' && statSync('/dev/shm').dev !== statSync(tmpdir()).dev;

test.each([['the same', tmpdir()], ...(otherDisk ? [['another', '/dev/shm']] : [])])(
  'a layer outlives its container in a pod directory on %s file system',
  async (_, parent) => {
    const [snapshots, podsDir] = [temporary(tmpdir()), temporary(parent)];
    const directoryOf = async (id: string) => join(snapshots, id);
    const [kept, plain] = [
      instance(container('a'), 'exited', { id: 'old' }),
      instance(container('b'), 'exited', { id: 'b' }),
    ];
    for (const id of ['old', 'b', 'new']) mkdirSync(join(snapshots, id));
    for (const id of ['old', 'b']) writeFileSync(join(snapshots, id, 'data'), id);
    const pod = runtime([kept, plain], [sandbox({ controlled: ['a'] })]);
    const listed = {
      ...{ id: 'old', podSandboxId: 's0', imageRef: 'sha256:1', image: { image: 'a' }, createdAt: '1' },
      ...{ metadata: { name: 'a', attempt: 0 }, labels: {}, annotations: {}, state: 'CONTAINER_EXITED' as const },
    };
    const cri = { endpoint: 'unused', listContainers: async () => [listed] };
    // The second call is that of a repeated `skiff down`.
    for (let i = 0; i < 2; i++) await keepLayers(cri, podsDir, pod, directoryOf);

    expect(readdirSync(join(snapshots, 'old'))).toEqual([]);
    expect(await keptLayer(podsDir, pod.uid, plain)).toBeUndefined();
    expect(await keptLayer(podsDir, pod.uid, { name: 'a', hash: 'of-another-image' })).toBeUndefined();
    const found = await keptLayer(podsDir, pod.uid, kept);
    expect(found?.imageId).toBe('sha256:1');
    expect(await carryLayer([], 'new', directoryOf, found?.directory)).toBe(true);
    expect(readFileSync(join(snapshots, 'new', 'data'), 'utf8')).toBe('old');
    expect(await keptLayer(podsDir, pod.uid, kept)).toBeUndefined();
  },
);

import { tmpdir } from 'node:os';
import { expect, it } from 'vitest';
import { container, pod } from '../container/fixtures.testing.ts';
import { memoryResizes } from './memory-volumes.ts';

const allocatable = { cpu: '1', memory: '1Gi', ephemeralStorage: '1Gi' };
const MIB = 1 << 20;
const at16MiB = () => ({ pages: 4096, pageBytes: 4096 });
const podWith = (sizeLimit: string | undefined, memory?: string) =>
  pod({
    containers: [container('a', { resources: memory ? { limits: { memory } } : {} })],
    volumes: [
      { name: 'disk', emptyDir: { sizeLimit: '1Mi' } },
      { name: 'v', emptyDir: { medium: 'Memory', sizeLimit } },
    ],
  });

it.each([
  ['16Mi', undefined, []],
  [String(16 * MIB - 1), undefined, []],
  ['32Mi', '16Mi', []],
  ['32Mi', undefined, [{ name: 'v', bytes: 32 * MIB, grows: true }]],
  ['8Mi', '64Mi', [{ name: 'v', bytes: 8 * MIB, grows: false }]],
  [undefined, '64Mi', [{ name: 'v', bytes: 64 * MIB, grows: true }]],
  ['0', undefined, [{ name: 'v', bytes: 1024 * MIB, grows: true }]],
])('resizes 16 MiB for the sizeLimit %s and the memory limit %s', (sizeLimit, memory, resizes) => {
  expect(memoryResizes(podWith(sizeLimit, memory), '/pods', allocatable, at16MiB)).toMatchObject(resizes);
});

it('leaves a volume that is not mounted yet', () => {
  expect(memoryResizes(podWith('1Mi'), tmpdir(), allocatable)).toEqual([]);
});

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { silent } from '../../../lib/log.ts';
import { pod } from '../container/fixtures.testing.ts';
import { allocationOf, isAllocated, withAllocation } from './allocation.ts';
import { Checkpoints } from './checkpoints.ts';

const limited = (sizeLimit?: string) => pod({ volumes: [{ name: 'v', emptyDir: { medium: 'Memory', sizeLimit } }] });

it.each([
  ['1Mi', '1024Ki', true],
  ['1Mi', '2Mi', false],
  ['1Mi', undefined, false],
  [undefined, '1Mi', false],
])('a memory volume with the allocated limit %s has the limit %s: %s', (granted, asked, isSame) => {
  expect(isAllocated(limited(asked), allocationOf(limited(granted)))).toBe(isSame);
});

it('keeps the allocated limit across a restart, and takes that of the spec for an older checkpoint', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-limits-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const checkpoints = new Checkpoints(dir, silent);
  const [allocated, actuated] = [allocationOf(limited('1Mi')), { containers: new Map(), pod: undefined }];
  checkpoints.write('a-new', { allocated, actuated });
  checkpoints.write('b-old', { allocated: { ...allocated, sizeLimits: undefined }, actuated });
  const limits = [...(await checkpoints.load()).values()].map(
    (one) => withAllocation(limited('2Mi'), one.allocated).spec.volumes?.[0]?.emptyDir?.sizeLimit,
  );
  expect(limits).toEqual(['1Mi', '2Mi']);
});

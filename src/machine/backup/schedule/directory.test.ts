import { mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../../test/support/backup-fixture.ts';
import { realClock as clock } from '../../../lib/async/clock.ts';
import { ChildDirectory } from './directory.ts';

test('a file gets its name only when it is complete', async () => {
  const path = join(scratchDirectory(), 'new');
  const directory = new ChildDirectory(path, { clock });
  expect(await directory.list('a-')).toEqual({ names: [], wasMissing: true });
  const data = Buffer.alloc(5 * 2 ** 20, 'skiff');
  await directory.write('a-1', async (output) => output.write(data));
  expect(readFileSync(join(path, 'a-1')).equals(data)).toBe(true);
  expect(statSync(join(path, 'a-1')).mode & 0o777).toBe(0o600);
  const halfWay = directory.write('a-2', async (output) => {
    output.write(data);
    await expect.poll(() => readdirSync(path), { timeout: 20_000 }).toHaveLength(2);
    throw new Error('the store is closed');
  });
  await expect(halfWay).rejects.toThrow('the store is closed');
  expect(readdirSync(path).filter((name) => !name.startsWith('.'))).toEqual(['a-1']);
});

test("the disk's error is reported, not the broken pipe", async () => {
  const path = scratchDirectory();
  mkdirSync(join(path, 'taken'));
  const write = (dir: string) =>
    new ChildDirectory(dir, { clock }).write('taken', async (output) => output.write(Buffer.alloc(2 ** 22)));
  await expect(write(path)).rejects.toThrow('EISDIR');
  await expect(write(join(path, 'absent'))).rejects.toThrow('ENOENT');
  expect(readdirSync(path)).toEqual(['taken']);
});

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../test/support/backup-fixture.ts';
import { KeptFile } from './kept-file.ts';

test('a file gets its last valid content back, and a mistaken edit is kept', () => {
  const path = join(scratchDirectory(), 'file');
  const file = new KeptFile(path, JSON.parse);
  expect(file.isDamaged()).toBe(false);
  for (const text of ['[1]', '[1, 2]']) {
    writeFileSync(path, text);
    expect(file.isDamaged()).toBe(false);
  }
  for (const damage of [() => writeFileSync(path, '[3'), () => writeFileSync(path, ''), () => rmSync(path)]) {
    damage();
    expect(file.isDamaged()).toBe(true);
    file.restore();
    expect([path, `${path}.corrupted`].map((name) => readFileSync(name, 'utf8'))).toEqual(['[1, 2]', '[3']);
  }
});

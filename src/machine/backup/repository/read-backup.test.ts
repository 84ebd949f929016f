import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { fakeTarget } from '../../../../test/support/fake-restic.ts';
import { backupAt } from './catalog.testing.ts';
import { notesOf, objectsOf } from './read-backup.ts';

test('a part is read again after a repair of the index, and unreadable notes are only a warning', async () => {
  const state = { error: 'LoadIndex', output: '{"a":1}\n{"b":2}\n' };
  const { context } = fakeTarget((_, command) => {
    if (command === 'rebuild-index') state.error = '';
    if (state.error) throw new Error(state.error);
    return state.output;
  });
  const backup = backupAt('a'.repeat(8), { objects: 'b'.repeat(8) });
  const objects = () => Readable.from(objectsOf(context, backup)).toArray();
  expect(await objects()).toEqual([{ a: 1 }, { b: 2 }]);
  state.output = '1\nnote\n';
  await expect(objects()).rejects.toThrow('not an object');
  expect(await notesOf(context, backup)).toEqual(['note']);
  state.error = 'invalid data';
  await expect(objects()).rejects.toThrow('objects.jsonl is damaged');
  state.error = 'timeout';
  expect(await notesOf(context, backup)).toEqual(["Warning: the backup's notes cannot be read: restic: timeout"]);
});

import { expect, test } from 'vitest';
import { settle } from '../../../utils/async/clock.ts';
import { collectGarbage } from '../../../utils/memory/process-memory.ts';
import { Entry } from '../../cache/entry.ts';
import { Template } from '../../cache/template.ts';
import { EncodingCache } from './encoding-cache.ts';

test('a garbage collection frees the encodings of packed entries only', async () => {
  const value = Buffer.from('{"metadata":{"name":"a","uid":"u"}}');
  const [plain, packed] = [1, 2].map((modRevision) => Entry.fromStore({ key: 'a', value, modRevision }));
  packed.pack({ template: Template.of(packed.json), delta: '' });
  const cache = new EncodingCache();
  for (const entry of [plain, packed]) cache.set(entry, Buffer.from('encoded'));
  expect(`${cache.get(packed)}`).toBe('encoded');
  await settle();
  collectGarbage();
  expect([`${cache.get(plain)}`, cache.get(packed)]).toEqual(['encoded', undefined]);
});

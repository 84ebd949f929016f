import { expect, test } from 'vitest';
import { parseRegistries } from './parse.ts';

test('names a registry that is refused, unless it may hold a login', () => {
  expect(() => parseRegistries({ mirrors: { 'docker.io/rancher': {} } })).toThrow(
    'mirrors."docker.io/rancher": a registry is',
  );
  expect(() => parseRegistries({ configs: { 'me:secret@a.example': {} } })).toThrow(/^a key of configs: a registry is/);
});

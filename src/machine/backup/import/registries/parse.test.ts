import { expect, test } from 'vitest';
import { parseRegistries } from './parse.ts';

test('names a registry that is refused, unless it may hold a login', () => {
  expect(() => parseRegistries({ mirrors: { 'docker.io/rancher': {} } })).toThrow(
    'mirrors."docker.io/rancher": a registry is',
  );
  expect(() => parseRegistries({ configs: { 'me:secret@a.example': {} } })).toThrow(/^a key of configs: a registry is/);
});

const REWRITE = { '^(.*)$': 'a/$1' };

test.each([
  [{ mirrors: { 'docker.io': {}, 'index.docker.io': {} } }, 'names docker.io twice'],
  [{ mirrors: { 'a.example': { rewrite: REWRITE } } }, 'applies only to endpoints'],
  [{ mirrors: { 'a.example': { rewrite: { ...REWRITE, '(.+)': 'b/$1' } } } }, 'has several rules'],
  [{ configs: { 'a.example': { auth: { password: 'p' } } } }, 'has a password and no username'],
  [{ configs: { 'a.example': { auth: { auth: btoa('me') } } } }, 'USER:PASSWORD'],
  [{ configs: { '*': { auth: { username: 'me' } } } }, 'name each registry'],
])('refuses %j', (document, message) => expect(() => parseRegistries(document)).toThrow(message));

test.each(['', 'ftp://b.example', 'b.example/?q', 'b.example/#h', 'b.example/a,b'])(
  'refuses the endpoint "%s"',
  (url) => expect(() => parseRegistries({ mirrors: { 'a.example': { endpoint: [url] } } })).toThrow('must be one http'),
);

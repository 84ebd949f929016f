import { expect, test } from 'vitest';
import { proxyFor } from './variables.ts';

test.each([
  ['a.test', 'https://a.test', false],
  ['b.test, A.test', 'https://x.a.test', false],
  ['a.test', 'https://xa.test', true],
  ['.a.test', 'https://a.test', true],
  ['*.a.test', 'https://x.a.test', false],
  ['a.test:443', 'https://a.test', false],
  ['a.test:443', 'https://a.test:6443', true],
  ['10.0.0.0/8', 'https://10.1.2.3', false],
  ['2.3', 'https://10.1.2.3', true],
  ['fd00:0::1', 'https://[fd00::1]', false],
  ['[fd00::1]:1', 'https://[fd00::1]', true],
  ['*', 'https://a.test', false],
  ['', 'https://a.test.', true],
  ['', 'https://127.0.0.2', false],
  ['', 'http://a.test', false],
])('with NO_PROXY="%s", %s uses HTTPS_PROXY: %s', (no_proxy, url, isProxied) => {
  const proxy = proxyFor(new URL(url), { HTTPS_PROXY: 'upper:1', https_proxy: 'lower:1', no_proxy });
  expect(proxy?.href).toBe(isProxied ? 'http://upper:1/' : undefined);
});

import { expect, test } from 'vitest';
import { flagsAfter, withResets } from './declared.ts';

test('what a file leaves out or empties returns to its default', () => {
  const serverFlags = [
    'tls-san=a',
    'tls-san=b',
    'disable=dns',
    'pod-routing=wireguard',
    'audit-log-path=/a',
    'kubernetes-version=1.37',
  ];
  const asked = withResets('server', serverFlags, ['tls-san=c', 'audit-log-path=', 'pod-mtu=']);
  expect(flagsAfter({ serverFlags }, { serverFlags: asked }).serverFlags).toEqual([
    'kubernetes-version=1.37',
    'tls-san=c',
    'pod-routing=auto',
  ]);
});

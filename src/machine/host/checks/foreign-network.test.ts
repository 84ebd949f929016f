import { expect, test } from 'vitest';
import { handOverFlags } from './foreign-network.ts';

test.each([
  [[], '--disable pod-network,network-policy'],
  [['disable=dns,network-policy', 'tls-san=a'], '--disable dns,network-policy,pod-network'],
  [
    ['pod-routing=wireguard', 'wireguard-port=5000'],
    '--disable pod-network,network-policy --pod-routing=auto --wireguard-port=',
  ],
])('a cluster with the flags %j hands its pod network over with %s', (stored, flags) => {
  expect(handOverFlags(stored)).toBe(flags);
});

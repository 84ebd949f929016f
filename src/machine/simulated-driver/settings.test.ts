import { expect, test } from 'vitest';
import { SettingValues } from '../settings/values.ts';
import { refuseUnusable, serverValues } from './settings.ts';

test.each([
  ['node-ip', { nodeIp: '192.0.2.1' }],
  ['cluster-cidr', { clusterCidr: '10.1.0.0/16' }],
  ['worker-names', { workerNames: 'a' }],
  ['max-pods', { agentFlags: ['max-pods=5'] }],
  ['registry', { serverFlags: ['registry-port=auto'] }],
  ['bind-address', { serverFlags: ['bind-address=0.0.0.0'] }],
  ['pod-routing', { serverFlags: ['pod-routing=vxlan'] }],
  ['backup-repository', { serverFlags: ['backup-repository=/srv'] }],
])('refuses --%s', (flag, asked) => {
  expect(() => refuseUnusable(asked, [])).toThrow(`--${flag} does not apply to a simulated cluster`);
});

const stored = serverValues(new SettingValues(), { nodes: 3, serverFlags: ['tls-san=a', 'disable=dns'] }, 17_000);

test('keeps stored flags until they are replaced or removed', () => {
  expect(serverValues(stored, { serverFlags: ['disable='] }, 17_001).flags).toEqual([
    'tls-san=a',
    'simulated-nodes=3',
    'bind-address=127.0.0.1',
    'secure-port=17001',
    'service-cluster-ip-range=10.96.0.0/16',
  ]);
});

test('keeps the Service range of an existing cluster', () => {
  expect(() => serverValues(stored, { serviceClusterIpRange: '10.97.0.0/16' }, 17_000)).toThrow(/cannot change/);
});

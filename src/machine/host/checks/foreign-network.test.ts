import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scratchDir } from '../../data-dir/files.testing.ts';
import { clusterPaths } from '../../data-dir/paths.ts';
import { foreignNetworkProblem, handOverFlags, leftoverLinksDiagnosis } from './foreign-network.ts';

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

test('the way back from another pod network is one command, which removes its interfaces before pods can start', () => {
  const paths = clusterPaths(scratchDir());
  const file = join(paths.cniConfDir, '10-flannel.conflist');
  mkdirSync(paths.cniConfDir, { recursive: true });
  writeFileSync(file, '{"name": "cbr0", "plugins": [{"type": "flannel"}]}');
  expect(foreignNetworkProblem(paths, () => ['lo', 'eth0', 'flannel.1', 'cni0'])?.remedy).toContain(
    `run "ip link delete flannel.1 && ip link delete cni0 && mv '${file}' '${file}.off'" on that node, unless`,
  );
});

test("failed pod traffic is blamed on another pod network's interface only if that has a part of the pod range", () => {
  const paths = clusterPaths(scratchDir());
  const links = () => ['eth0', 'flannel.1', 'cni0'];
  const diagnosis = (cidr: string, link: string) =>
    leftoverLinksDiagnosis(paths, '10.244.0.0/16', [{ cidr, link, usedBy: `the route on ${link}` }], links);
  expect(diagnosis('10.244.1.0/24', 'cni0')).toEqual({
    cause: '10.244.0.0/16 overlaps the route on cni0',
    remedy: expect.stringContaining('run "ip link delete flannel.1 && ip link delete cni0"'),
  });
  expect(diagnosis('10.42.0.0/24', 'cni0')).toBeUndefined();
  expect(diagnosis('10.244.1.0/24', 'eth0')).toBeUndefined();
});

import { expect, test } from 'vitest';
import { clusterPaths } from '../../data-dir/paths.ts';
import { defaultSettings } from '../../data-dir/settings.ts';
import { describeAddressMove } from './address-move.ts';

const settings = { ...defaultSettings, nodeName: 'one', nodeCidr: '10.200.0.0/24' };
const lines = (more: object, address?: string) =>
  describeAddressMove(clusterPaths('/data'), { ...settings, ...more }, () => address);

test('the first worker comes with the command that keeps Services reachable from other machines', () => {
  expect(lines({}, '192.0.2.7')).toEqual([
    'Restarting Skiff with node address 10.200.0.1. Containers keep running.',
    expect.stringMatching(/^Other machines no longer reach .* up --node-ip 192\.0\.2\.7 --data-dir \/data$/),
  ]);
});

test('nothing is lost with --node-ip, or on a host without a network', () => {
  expect(lines({ nodeIp: '192.0.2.7' }, '192.0.2.7')).toHaveLength(1);
  expect(lines({})).toHaveLength(1);
});

import { expect, test } from 'vitest';
import { changedSettings, mustRestart } from '../settings/changes.ts';
import {
  allFlags,
  type ClusterSettings,
  componentArgs,
  firstNodeIp,
  type RequestedSettings,
  resolveSettings,
} from './settings.ts';

const up = (asked: RequestedSettings, stored?: ClusterSettings) =>
  resolveSettings(stored, { nodeName: 'a', ...asked }, { running: false });
const workers = { nodes: 2, nodeCidr: '10.200.0.0/24' };
const external = { agentFlags: ['node-external-ip=203.0.113.7'] };

test('the server follows --node-external-ip', () => {
  const [before, after] = [up(external), up({ agentFlags: ['node-external-ip='] }, up(external))];
  expect(componentArgs(before, 'server')).toContain('--external-address=203.0.113.7');
  expect(componentArgs(after, 'server').join()).not.toContain('external');
  expect(mustRestart('server', changedSettings(allFlags(before), allFlags(after)))).toBe(true);
  expect(() => up(external, up(workers))).toThrow('Add --node-ip');
});

test("only a cluster that is created with workers takes the bridge's address", () => {
  expect(firstNodeIp(up({}, up(workers)))).toBe('10.200.0.1');
  expect(firstNodeIp(up({}, up(workers, up({}))))).toBeUndefined();
  expect(firstNodeIp(up({ ...workers, ...external }))).toBeUndefined();
});

test("with a bind address, such a cluster's proxy listens only on the bridge", () => {
  const flags = { serverFlags: ['bind-address=127.0.0.1'], agentFlags: ['proxy-metrics-bind-address=0.0.0.0'] };
  expect(
    componentArgs(up({ ...workers, ...flags, ordinal: 1 }), 'agent').filter((flag) => flag.includes('bind')),
  ).toEqual(['--proxy-healthz-bind-address=10.200.0.1:10301', '--proxy-metrics-bind-address=10.200.0.1']);
});

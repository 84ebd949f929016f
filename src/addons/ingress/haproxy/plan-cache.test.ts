import { expect, test } from 'vitest';
import { atOnce } from '../../../lib/async/steps.ts';
import type { Listener } from '../model/model.ts';
import { groupListeners } from '../model/sockets.ts';
import { PlanCache } from './plan-cache.ts';

const listenerFor = (hostname: string, port = 80): Listener => ({
  owner: { kind: 'Gateway', namespace: 'default', name: 'web' },
  name: 'http',
  protocol: 'HTTP',
  port,
  virtualHosts: [{ hostname, rules: [] }],
});

test('plans again only for other listeners or options', () => {
  const cache = new PlanCache();
  const rejected = new Set<string>();
  const plan = (listeners: readonly Listener[], accessLog = false) =>
    atOnce(
      cache.plan(groupListeners(listeners).sockets, { ipv6: false, accessLog, jail: '', fallbackPem: '', rejected }),
    );
  const [a, b, c] = [listenerFor('a.test'), listenerFor('b.test'), listenerFor('c.test', 81)];
  expect(plan([a])).toBe(plan([a]));
  expect([...plan([b, c]).hosts.keys()]).toEqual(['b.test|tcp/:80', 'c.test|tcp/:81']);
  expect([...plan([b]).hosts.keys()]).toEqual(['b.test|tcp/:80']);
  expect(plan([b], true).frontends).not.toBe(plan([b]).frontends);
  const before = plan([b]);
  rejected.add('fragment');
  expect(plan([b])).not.toBe(before);
});

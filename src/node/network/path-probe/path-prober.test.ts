import { expect, test } from 'vitest';
import { FakeClock } from '../../../lib/async/clock.ts';
import { silent } from '../../../lib/log.ts';
import { PathProber, type ProbeTarget } from './path-prober.ts';

test('checks 32 of many nodes in a round, and moves all of them soon after a filter appears', async () => {
  const clock = new FakeClock();
  const gateways = Array.from({ length: 100 }, (_, i) => `10.244.${i + 1}.1`);
  const target = (gateway: string): ProbeTarget => ({
    cidr: gateway,
    path: 'direct',
    link: 'eth0',
    tunnelGateway: gateway,
  });
  const targets = new Map(gateways.map((gateway) => [gateway, target(gateway)]));
  let receive = (_text: string, _from: string) => {};
  let [sent, ids, isFiltered] = [0, 0, false];
  const prober = new PathProber({
    clock,
    log: silent,
    tunnel: 'skiffvx0',
    newId: () => `${ids++}`,
    usePath: async (cidr, path) => void targets.set(cidr, { ...target(cidr), path }),
    sockets: {
      async listen(_, onMessage) {
        receive = onMessage;
        return () => {};
      },
      send(text, link, _, to) {
        sent++;
        if (text.startsWith('ping') && !(isFiltered && link === 'eth0')) receive(text.replace('ping', 'pong'), to);
      },
      knock: async () => true,
    },
  });
  prober.update(['10.244.0.1'], targets);
  await clock.advance(2000);
  receive('ping direct 1', '10.244.0.5');
  expect(sent).toBe(100);
  await clock.advance(5000);
  expect(sent).toBe(132);
  isFiltered = true;
  await clock.advance(20_000);
  expect(new Set(targets.values().map(({ path }) => path))).toEqual(new Set(['vxlan']));
  await Promise.all([prober.stop(), clock.advance(1000)]);
});

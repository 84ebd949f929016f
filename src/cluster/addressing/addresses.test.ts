import { expect, test } from 'vitest';
import { FakeClock } from '../../utils/clock.ts';
import { chooseAddress, followHostAddress } from './addresses.ts';

const on = (name: string, address: string) => ({ name, address, tunnel: name.startsWith('tun') });
const [wifi, wired, vpn] = [on('wlan0', '192.0.2.1'), on('eth0', '192.0.2.2'), on('tun0', '10.8.0.2')];

test.each([
  ['the best default route', [wifi, wired], ['eth0', 'wlan0'], wired.address],
  ['the uplink under a VPN', [vpn, wifi], ['tun0', 'wlan0'], wifi.address],
  ['a tunnel that is the only link', [vpn], ['tun0'], vpn.address],
  ['a LAN without a router', [on('docker0', '172.17.0.1'), wired], [], wired.address],
  ['none of bridges and link-local', [on('virbr0', '192.168.122.1'), on('eth0', '169.254.3.4')], [], undefined],
])('chooses %s', (_, all, defaults, expected) => {
  expect(chooseAddress(all, defaults)).toBe(expected);
});

test.each([
  [{ offline: '10.244.0.1' }, ['10.244.0.1', '192.0.2.2']],
  [{}, ['192.0.2.2']],
  [{ fixed: '192.0.2.9' }, []],
])('with %j a move to another network reports %j', async (options, expected) => {
  const clock = new FakeClock();
  let present: string | undefined = '192.0.2.1';
  const address = followHostAddress({ ...options, clock, read: () => present });
  const seen: string[] = [];
  address.onChange((changed) => seen.push(changed));
  for (present of ['192.0.2.1', undefined, '192.0.2.2']) await clock.advance(2000);
  expect(seen).toEqual(expected);
  address.stop();
  expect(clock.pending).toBe(0);
});

import { expect, it } from 'vitest';
import { checkResolvConf, hostResolvers } from './host-resolvers.ts';

function resolvers(etc: string, upstream = true) {
  const files: Record<string, string> = {
    '/etc/resolv.conf': etc,
    ...(upstream && {
      '/run/systemd/resolve/resolv.conf': 'nameserver fe80::1%2\nnameserver 192.0.2.53',
      '/run/NetworkManager/no-stub-resolv.conf': 'nameserver 192.0.2.54',
    }),
  };
  return hostResolvers({ hostResolverIP: '10.96.0.0' }, async (file) => files[file] ?? '');
}

it.each([
  ['systemd-resolved', 'nameserver 127.0.0.53', true, '192.0.2.53'],
  ["NetworkManager's dnsmasq", 'nameserver 127.0.1.1', true, '192.0.2.54'],
  ['a stub before a real server', 'nameserver ::1\r\nnameserver 192.0.2.1 # router', true, '192.0.2.1'],
  ["Docker's stub", 'nameserver 127.0.0.11', false, '10.96.0.0'],
  ['only IPv6 servers', 'nameserver 2001:db8::1', false, '10.96.0.0'],
  ['no network', '', false, '10.96.0.0'],
])('gives pods a reachable server on a host with %s', async (_, etc, upstream, expected) => {
  expect((await resolvers(etc, upstream)).podNetwork.servers).toEqual([expected]);
});

it('keeps the stub for the host network and drops "search ."', async () => {
  const { hostNetwork } = await resolvers('nameserver 127.0.0.53\noptions edns0\nsearch .');
  expect(hostNetwork).toEqual({ servers: ['127.0.0.53'], searches: [], options: ['edns0'] });
});

it.each(['/nonexistent', '/dev/null'])('rejects --resolv-conf %s', (file) => {
  expect(() => checkResolvConf(file)).toThrow(/^--resolv-conf: /);
});

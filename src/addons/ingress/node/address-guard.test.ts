import { expect, test } from 'vitest';
import { serviceOf } from '../../../../test/support/ingress-fixtures.ts';
import { addressGuard, localRanges } from './address-guard.ts';

const fibTrie = `Main:
  +-- 0.0.0.0/0 3 0 5
     |-- 0.0.0.0
        /0 universe UNICAST
        /0 host LOCAL
     +-- 192.0.2.0/24 2 0 2
        |-- 192.0.2.0
           /24 link UNICAST
        |-- 192.0.2.2
           /32 host LOCAL
     |-- 198.51.100.0
        /28 host LOCAL
`;
const ifInet6 = '20010db8000000000000000000000002 02 40 00 80     eth0\n';
const service = serviceOf('api', { clusterIPs: ['10.96.0.1', 'fd00:1::1'], externalIPs: ['203.0.113.1'] });
const guard = addressGuard(localRanges(fibTrie, ifInet6), [service]);

test.each([
  ['an address of the node', '192.0.2.2 198.51.100.9 127.9.9.9 ::1 2001:DB8:0::2'],
  ['a link-local, metadata or reserved address', '0.0.0.0 :: 169.254.169.254 ::ffff:192.0.2.2 fe80::1 fd00:ec2::254'],
  ['the virtual IP address of a Service', '10.96.0.1 fd00:1:0::1 203.0.113.1'],
  ['not a plain IP address', 'localhost 0177.0.0.1 2001:db8::3%eth0'],
  [undefined, '192.0.2.3 198.51.100.16 10.244.0.5 2001:db8::3'],
])('refusal: %s', (refusal, list) => {
  for (const address of list.split(' ')) expect(guard.refusal(address), address).toBe(refusal);
});

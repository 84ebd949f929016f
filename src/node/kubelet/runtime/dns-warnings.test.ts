import { expect, it } from 'vitest';
import { pod } from '../container/fixtures.testing.ts';
import { dnsWarnings } from './dns.ts';

const settings = { clusterDns: ['10.96.0.10'], clusterDomain: 'cluster.local', resolvConf: '/dev/null' };
const nameservers = ['192.0.2.1', '192.0.2.2', '192.0.2.3'];
const searches = Array.from({ length: 30 }, (_, i) => `s${i}.example`);

it('says which nameservers and search domains remain of too many', async () =>
  expect(await dnsWarnings(pod({ dnsConfig: { nameservers, searches } }), settings)).toEqual([
    expect.stringMatching(/^Nameserver limits were exceeded, .*: 10.96.0.10 192.0.2.1 192.0.2.2$/),
    expect.stringMatching(/^Search Line limits were exceeded, .* s28.example$/),
  ]));

it('is silent at the limits', async () => {
  const dnsConfig = { nameservers: nameservers.slice(1), searches: searches.slice(1) };
  expect(await dnsWarnings(pod({ dnsConfig }), settings)).toEqual([]);
});

it('keeps a search line of exactly 2,048 characters', async () => {
  const long = Array.from({ length: 9 }, (_, i) => `${i}`.repeat(i === 0 ? 40 : 250));
  expect(long.join(' ').length).toBe(2048);
  expect(await dnsWarnings(pod({ dnsPolicy: 'None', dnsConfig: { searches: long } }), settings)).toEqual([]);
});

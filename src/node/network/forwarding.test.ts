import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { makeLink } from '../../../test/support/pod-network.ts';
import { enableForwarding, FORWARDING, forwardFromUplinks, releaseForwarding, requireIPv6 } from './forwarding.ts';
import { Sysctls } from './sysctl.ts';

const acceptRa = (link: string) => `net/ipv6/conf/${link}/accept_ra`;

async function hostWith(values: Record<string, string>) {
  const root = await mkdtemp(join(tmpdir(), 'skiff-sysctls-'));
  onTestFinished(() => rm(root, { recursive: true }));
  for (const [name, value] of Object.entries(values)) {
    await mkdir(dirname(join(root, name)), { recursive: true });
    await writeFile(join(root, name), value);
  }
  const sysctls = new Sysctls(join(root, 'state'), root);
  return { sysctls, read: () => Promise.all(Object.keys(values).map((name) => sysctls.get(name))) };
}

const links = [makeLink('eth0.7'), makeLink('eth1'), { ...makeLink('br0'), kind: 'bridge' }, makeLink('skiff0')];
const host = { links, routes: [] };

test('uplinks keep accepting router advertisements while IPv6 forwarding is on', async () => {
  const { sysctls, read } = await hostWith({
    [FORWARDING.IPv6]: '0',
    [acceptRa('eth0.7')]: '1',
    [acceptRa('eth1')]: '0',
    [acceptRa('br0')]: '1',
  });
  await enableForwarding(sysctls, host, ['IPv6']);
  expect(await read()).toEqual(['1', '2', '0', '1']);
  await releaseForwarding(sysctls, host, 'skiff0', expect.unreachable);
  expect(await read()).toEqual(['0', '1', '0', '1']);
});

test('leaves accept_ra unchanged on a host that already forwards IPv6', async () => {
  const { sysctls, read } = await hostWith({ [FORWARDING.IPv6]: '1', [acceptRa('eth1')]: '1' });
  await enableForwarding(sysctls, host, ['IPv6']);
  expect(await read()).toEqual(['1', '1']);
});

test("only the link with the node's address gets its IPv4 forwarding back", async () => {
  const { sysctls, read } = await hostWith({
    'net/ipv4/conf/lan/forwarding': '0',
    'net/ipv4/conf/wan/forwarding': '0',
  });
  const lan = { ...makeLink('lan'), addresses: [{ address: '192.168.1.2', prefix: 24 }] };
  await forwardFromUplinks(sysctls, { links: [lan, makeLink('wan')], routes: [] }, ['192.168.1.2']);
  expect(await read()).toEqual(['1', '0']);
  await releaseForwarding(sysctls, host, 'skiff0', expect.unreachable);
  expect(await read()).toEqual(['0', '0']);
});

test('disabled IPv6 is reported with its remedy', async () => {
  await expect(requireIPv6((await hostWith({ 'net/ipv6/conf/default/disable_ipv6': '1' })).sysctls)).rejects.toThrow(
    'sysctl -w',
  );
  await expect(requireIPv6((await hostWith({})).sysctls)).rejects.toThrow('kernel command line');
});

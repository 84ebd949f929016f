import { expect, test } from 'vitest';
import { defaultNetworkFlags, formatNetworkSettings, parseNetworkSettings } from './network-settings.ts';

test('agents read what the server publishes, without the add-ons', () => {
  const settings = parseNetworkSettings({ disable: 'dns,proxy', 'pod-routing': 'vxlan', 'vxlan-port': '8472' });
  expect(settings).toEqual({ disabled: ['proxy'], podRouting: 'vxlan', vxlanPort: 8472 });
  expect(parseNetworkSettings(formatNetworkSettings(settings))).toEqual(settings);
  expect(formatNetworkSettings(parseNetworkSettings({}))).toEqual(defaultNetworkFlags);
});

test.each([
  [{ disable: 'pod-network' }, 'Use --disable pod-network,network-policy'],
  [{ disable: 'pod-network,network-policy', 'pod-routing': 'vxlan' }, 'have no effect'],
  [{ 'pod-routing': 'bgp' }, 'must be "auto" or "vxlan"'],
  [{ 'vxlan-port': '0' }, 'from 1 to 65535'],
  [{ 'vxlan-port': '4789 drop' }, 'from 1 to 65535'],
])('refuses %j', (flags, message) => {
  expect(() => parseNetworkSettings(flags)).toThrow(message);
});

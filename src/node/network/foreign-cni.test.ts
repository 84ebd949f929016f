import { expect, test } from 'vitest';
import { cniConfigList } from './cni.ts';
import { foreignConfigIn } from './foreign-cni.ts';

const own = { name: 'skiff', leasesDir: '/leases' };
const list = cniConfigList({ ...own, podCIDRs: ['10.244.0.0/24'], mtu: 0 });
const flannel = {
  name: 'cbr0',
  plugins: [{ type: 'flannel', delegate: { isDefaultGateway: true } }, { type: 'portmap' }],
};
const shim = (clusterNetwork?: string) => ({ name: 'multus-cni-network', type: 'multus-shim', clusterNetwork });

function foreign(files: Record<string, unknown>) {
  const all = Object.entries({ '10-skiff.conflist': list, ...files }).sort(([a], [b]) => (a < b ? -1 : 1));
  return foreignConfigIn(new Map(all.map(([name, config]) => [name, () => config])), own);
}

test.each([
  ["Skiff's list alone", {}],
  ['a list that the runtime does not reach', { '87-podman.conflist': flannel }],
  [
    'a copy with a chained plugin',
    { '05-cilium.conflist': { ...list, plugins: [...list.plugins, { type: 'cilium-cni' }] } },
  ],
  ['thin Multus', { '00-multus.conf': { name: 'multus', type: 'multus', delegates: [list] } }],
  ['thick Multus', { '00-multus.conf': shim('/host/etc/cni/net.d/10-skiff.conflist') }],
  ['Multus in a list, by network name', { '00-multus.conflist': { name: 'multus', plugins: [shim('skiff')] } }],
  ["Multus with its daemon's choice", { '00-multus.conf': shim() }],
])('accepts %s', (_, files) => expect(foreign(files)).toBeUndefined());

test.each([
  ['flannel', { '10-flannel.conflist': flannel }],
  ['a copy under another name, which has its own leases', { '05-copy.conflist': { ...list, name: 'copy' } }],
  ['a damaged file', { '00-half.conf': undefined }],
  ['thin Multus over flannel', { '00-multus.conf': { type: 'multus', delegates: [flannel] } }],
  [
    'thick Multus over flannel',
    { '00-multus.conf': shim('/etc/cni/net.d/20-flannel.conflist'), '20-flannel.conflist': flannel },
  ],
  ['Multus over a network that no file has', { '00-multus.conf': shim('attachment') }],
  ['Multus over itself', { '00-multus.conf': shim('multus-cni-network') }],
])('refuses %s', (_, files) => expect(foreign(files)).toBe(Object.keys(files)[0]));

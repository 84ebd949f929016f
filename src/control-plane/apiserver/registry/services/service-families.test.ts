import { expect, test } from 'vitest';
import { initFamilies } from './service-families.ts';

const service = (spec: object) =>
  Object({ metadata: { name: 's' }, spec: { type: 'ClusterIP', selector: { a: 'b' }, ...structuredClone(spec) } });

function settled(spec: object, cluster: readonly ('IPv4' | 'IPv6')[], old?: object) {
  const object = service(spec);
  initFamilies(
    object,
    old && service(old),
    cluster.map((family) => ({ family })),
  );
  return object.spec;
}

const dual = ['IPv4', 'IPv6'] as const;
const prefer = { ipFamilyPolicy: 'PreferDualStack' };
const both = {
  ipFamilyPolicy: 'RequireDualStack',
  clusterIP: '10.0.0.1',
  clusterIPs: ['10.0.0.1', 'fd00::1'],
  ipFamilies: dual,
};

test.each([
  [{}, ['IPv6', 'IPv4'], ['IPv6']],
  [prefer, ['IPv4'], ['IPv4']],
  [{ ...prefer, ipFamilies: ['IPv6'] }, dual, ['IPv6', 'IPv4']],
  [{ clusterIP: 'fd00::1', clusterIPs: ['fd00::1'] }, dual, ['IPv6']],
  [{ clusterIP: 'None', clusterIPs: ['None'], selector: undefined }, ['IPv6'], ['IPv6', 'IPv4']],
] as const)('%j in a cluster with %j gets %j', (spec, cluster, families) => {
  expect(settled(spec, cluster).ipFamilies).toEqual(families);
});

test.each([
  [
    { ipFamilyPolicy: 'RequireDualStack' },
    'spec.ipFamilyPolicy: Invalid value: "RequireDualStack": this cluster is not configured for dual-stack services',
  ],
  [{ ipFamilies: ['IPv6'] }, 'spec.ipFamilies[0]: Invalid value: "IPv6": not configured on this cluster'],
  [
    { clusterIP: 'fd00::1', clusterIPs: ['fd00::1'] },
    'spec.clusterIPs[0]: Invalid value: ["fd00::1"]: IPv6 is not configured on this cluster',
  ],
  [
    { ipFamilies: dual },
    `spec.ipFamilyPolicy: Invalid value: "SingleStack": must be 'RequireDualStack' or 'PreferDualStack' when multiple IP families are specified`,
  ],
  [
    { clusterIP: 'fd00::1', clusterIPs: ['fd00::1'], ipFamilies: ['IPv4'] },
    'spec.clusterIPs[0]: Invalid value: "fd00::1": expected an IPv4 value as indicated by `ipFamilies[0]`',
  ],
])('an IPv4 cluster rejects %j', (spec, message) => {
  expect(() => settled(spec, ['IPv4'])).toThrow(message);
});

test('only the policy SingleStack releases the second family', () => {
  expect(settled({ ...both, ipFamilyPolicy: 'SingleStack' }, dual, both)).toMatchObject({
    clusterIPs: ['10.0.0.1'],
    ipFamilies: ['IPv4'],
  });
  expect(() => settled({ ...both, clusterIPs: ['10.0.0.1'] }, dual, both)).toThrow(
    "must be 'SingleStack' to release the secondary cluster IP",
  );
});

test('a Service that prefers dual-stack stays as it is when the cluster gains a family', () => {
  const stored = { ...prefer, clusterIP: '10.0.0.1', clusterIPs: ['10.0.0.1'], ipFamilies: ['IPv4'] };
  expect(settled(stored, dual, stored).ipFamilies).toEqual(['IPv4']);
});

import fc from 'fast-check';
import { expect, test } from 'vitest';
import { tlsSecret } from '../../../../test/support/haproxy.ts';
import { type IngressOptions, ingressOf, serviceOf } from '../../../../test/support/ingress-fixtures.ts';
import { testAuthority } from '../../../../test/support/x509-testing.ts';
import type { ConfigMap, Secret } from '../../../kube/api/core/v1.gen.ts';
import { atOnce } from '../../../lib/async/steps.ts';
import { readSettings } from '../model/settings.ts';
import type { References } from '../model/source.ts';
import { type HostOwners, OWNERS, ownersToRecord, RESERVE_ANNOTATION } from './host-owners.ts';
import { mergeIngresses } from './merge.ts';
import { MergeCache } from './merge-cache.ts';
import { translateIngress } from './translate-ingress.ts';

function referencesWith(owners: HostOwners, bindings = '', secret?: Secret): References {
  const record: ConfigMap = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { ...OWNERS, uid: '', resourceVersion: '', creationTimestamp: '' },
    data: { owners: Array.from(owners, ([host, owner]) => `${host} ${owner}\n`).join(''), bindings },
  };
  return {
    service: (_, name) => serviceOf(name),
    secret: () => secret,
    configMap: (_, name) => (name === OWNERS.name ? record : undefined),
  };
}

const unrecorded = referencesWith(new Map());
const settings = readSettings(unrecorded);
const unordered = () => 0;

function translated(namespace: string, second: number, options: IngressOptions) {
  const ingress = ingressOf(`i${second}`, options);
  const metadata = { ...ingress.metadata, namespace, creationTimestamp: `2026-01-01T00:00:0${second}Z` };
  return atOnce(translateIngress({ ...ingress, metadata }, unrecorded, settings));
}

test('recording the chosen owners needs no merge, and any record gives the result of a merge', () => {
  const namespace = fc.constantFrom('one', 'two', 'three');
  const claim = fc.tuple(namespace, fc.constantFrom('', 'a.test', 'b.test', '*.test'), fc.boolean());
  const record = fc
    .array(fc.tuple(fc.constantFrom('a.test', 'b.test', '?.test'), namespace))
    .map((all) => new Map(all));
  fc.assert(
    fc.property(fc.array(claim, { maxLength: 6 }), fc.array(record, { maxLength: 3 }), (claims, records) => {
      const ingresses = claims.map(([namespace, host, reserves], i) =>
        translated(namespace, i, { host, annotations: reserves ? { [RESERVE_ANNOTATION]: 'true' } : {} }),
      );
      const cache = new MergeCache();
      const mergeWith = (owners: HostOwners) => {
        const references = referencesWith(owners);
        const merged = cache.merge(ingresses, references, settings, [], unordered);
        expect(merged).toEqual(mergeIngresses(ingresses, references, settings, owners));
        return merged;
      };
      for (const recorded of records) {
        const merged = mergeWith(recorded);
        expect(mergeWith(ownersToRecord(recorded, merged.owners))).toBe(merged);
      }
    }),
    { numRuns: 500 },
  );
});

test('merges again after a change of an Ingress, a setting, a binding, a Gateway or the default certificate', () => {
  const first = {
    ingresses: [translated('one', 0, {})],
    references: unrecorded,
    settings: { ...settings, defaultCertificate: { namespace: 'one', name: 'tls' } },
    gateways: mergeIngresses([translated('two', 1, {})], unrecorded, settings).listeners,
  };
  const secret = tlsSecret('tls', testAuthority('ca').issue({ commonName: 'web' }));
  const isMergedAgain = (change: Partial<typeof first>) => {
    const cache = new MergeCache();
    const [before, after] = [first, { ...first, ...change }].map(({ ingresses, references, settings, gateways }) =>
      cache.merge(ingresses, references, settings, gateways, unordered),
    );
    return before !== after;
  };
  expect(isMergedAgain({ settings: { ...first.settings }, references: referencesWith(new Map()) })).toBe(false);
  const changes = [
    { ingresses: [translated('one', 0, { paths: ['/other'] })] },
    { settings: { ...first.settings, shareHosts: true } },
    { references: referencesWith(new Map(), 'host:login.test two\n') },
    { gateways: [] },
    { references: referencesWith(new Map(), '', secret) },
  ];
  expect(changes.map(isMergedAgain)).toEqual(changes.map(() => true));
});

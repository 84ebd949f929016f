/** What generated pods can refer to. The names and keys `a` and `b` are also those that the type model's editor picks. */

import type { JsonObject } from '../../../src/kube/schema/json/json.ts';
import type { Case } from '../case.ts';

const base64 = (text: string, encoding: BufferEncoding = 'utf8') => Buffer.from(text, encoding).toString('base64');

const texts = { a: 'one', b: 'two\nlines\n', 'c.d-e': ' $(a) é ', '.hidden': '"\\', '1st': '$$', empty: '' };
export const keys = Object.keys(texts);
/** Some are also properties of every JavaScript object. */
export const missingKeys = ['missing', 'constructor', 'toString'];

const encoded = Object.fromEntries(Object.entries(texts).map(([key, text]) => [key, base64(`\ufeff${text}`)]));

const configMaps = [
  { metadata: { name: 'a' }, data: texts },
  { metadata: { name: 'b' }, data: { a: 'other', FROM_IMAGE: '2' }, binaryData: { b: base64('\0\xe9\xff', 'latin1') } },
  { metadata: { name: 'empty' }, immutable: true },
];
const secrets = [
  { metadata: { name: 'a' }, data: encoded },
  { metadata: { name: 'b' }, data: { a: base64('other'), b: base64('text'), HOME: base64('/secret') } },
  { metadata: { name: 'binary' }, data: { a: base64('k\xe9y', 'latin1'), b: base64('a\0b') } },
  { metadata: { name: 'empty' }, immutable: true },
];
const services = [
  { metadata: { name: 'my-db' }, spec: { ports: [{ port: 5432 }] } },
  {
    metadata: { name: 'a' },
    spec: {
      ports: [
        { name: 'dns-udp', port: 53, protocol: 'UDP' },
        { name: 'dns', port: 53 },
      ],
    },
  },
  { metadata: { name: 'headless' }, spec: { clusterIP: 'None', ports: [{ port: 80 }] } },
  { metadata: { name: 'outside' }, spec: { type: 'ExternalName', externalName: 'a.example.com' } },
  { metadata: { name: 'kubernetes' }, spec: { ports: [{ port: 8443 }] } },
];

export function objectsFor(pod: JsonObject, serviceCount: number): Case['objects'] {
  const text = JSON.stringify(pod);
  const named = <T extends { metadata: { name: string } }>(field: string, all: readonly T[]) =>
    all.filter(({ metadata }) =>
      new RegExp(`"${field}\\w*":\\{[^{}]*(\\[.*\\])?[^{}]*[nN]ame":"${metadata.name}"`).test(text),
    );
  return [
    ...named('configMap', configMaps).map((object) => ({ kind: 'ConfigMap' as const, object })),
    ...named('secret', secrets).map((object) => ({ kind: 'Secret' as const, object })),
    ...services.slice(0, serviceCount).map((object) => ({ kind: 'Service' as const, object })),
  ];
}

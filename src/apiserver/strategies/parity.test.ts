import { existsSync, readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { apiVersionOf, type KubeObject, type Mutable } from '../../api/machinery/resource.ts';
import { context, create, createAsync, now, resourceOf, table } from './strategies.testing.ts';

/** Recorded responses of a Kubernetes v1.36 API server. */
const folder = '../shared/parity';
const recorded = existsSync(folder);

interface Case {
  readonly id: string;
  readonly steps: readonly { readonly method: string; readonly body?: unknown; readonly expect?: Answer }[];
}
interface Answer {
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>> & { readonly details?: { readonly causes?: readonly Cause[] } };
}
interface Cause {
  readonly field: string;
  readonly message: string;
}

const casesOf = (file: string): readonly Case[] =>
  recorded ? JSON.parse(readFileSync(`${folder}/${file}.json`, 'utf8')).cases : [];

/** Kinds whose errors depend on the request's version. */
const beyond = new Set([
  'Event',
  // Rejected by admission before validation.
  'Pod',
]);

/** The registry reports metadata errors. */
const ofKind = ({ field }: { field: string }): boolean => !/^metadata\.(?!taints)/.test(field);

describe.skipIf(!recorded)('invalid objects get the recorded errors (skipped where ../shared is absent)', () => {
  for (const { id, steps } of casesOf('golden')) {
    const [step] = steps;
    const resource = resourceOf(step?.body);
    if (!step?.expect || !resource || beyond.has(resource.data.kind)) continue;
    const causes = step.expect.body.details?.causes ?? [];
    test(id, async () => {
      const { found } = await createAsync(resource, step.body);
      const lines = found.map(({ field, body }) => `${field}: ${body}`);
      expect(lines.filter((line) => !line.startsWith('metadata.name')).sort()).toEqual(
        causes
          .filter(ofKind)
          .map(({ field, message }) => `${field}: ${message}`)
          .sort(),
      );
    });
  }
});

/** The placeholder for the namespace in recordings. */
const NAMESPACE = ['$', '{ns}'].join('');
const marks = new Set(['uid', 'resourceVersion', 'creationTimestamp']);

/** Removes IDs, times and fields set by other parts of the server. */
function comparable(value: unknown, key = ''): unknown {
  if (marks.has(key) || key === 'finalizers') return undefined;
  if (typeof value === 'string')
    return value.replace(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, '<uid>').replaceAll(NAMESPACE, '<ns>');
  if (Array.isArray(value)) return value.map((item) => comparable(item));
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).map(([k, v]): [string, unknown] => [k, comparable(v, k)]);
  return Object.fromEntries(entries.filter(([, v]) => v !== undefined).sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** Kinds that get addresses, tokens or requesters from other parts of the server. */
const elsewhere = new Set(['Service', 'Pod', 'Namespace', 'CertificateSigningRequest', 'PersistentVolume']);

describe.skipIf(!recorded)('objects get the recorded defaults (skipped where ../shared is absent)', () => {
  for (const { id, steps } of casesOf('manifests')) {
    const [step] = steps;
    const resource = resourceOf(step?.body);
    if (step?.expect?.status !== 201 || !resource?.data.columns || elsewhere.has(resource.data.kind)) continue;
    const { body } = step.expect;
    test(id, () => {
      const { object, found } = create(resource, step.body);
      expect(found).toEqual([]);
      expect(comparable(object)).toEqual(comparable(body));
    });
  }
});

test('every table has a cell for each of its columns', () => {
  const short: string[] = [];
  for (const { data, strategy, group, version } of table.all()) {
    if (!data.columns || !strategy.tableCells) continue;
    const meta = { name: 'x', creationTimestamp: '2025-12-31T23:59:00Z' };
    const template = { metadata: {}, spec: { containers: [] } };
    const spec = {
      template,
      jobTemplate: { spec: { template } },
      scaleTargetRef: {},
      source: {},
      pool: {},
      ports: [],
    };
    const blank = {
      apiVersion: apiVersionOf({ group, version }),
      kind: data.kind,
      metadata: meta,
      spec,
      status: {},
      template,
      roleRef: {},
      involvedObject: {},
    };
    const cells = strategy.tableCells(blank as unknown as KubeObject, now);
    if (cells.length !== data.columns.length) short.push(`${data.resource}: ${cells.length}`);
  }
  // v1.36 prints an age of IPAddresses that its columns do not have.
  expect(short).toEqual(['ipaddresses: 3']);
});

test('only an update that changes the spec increments the generation', () => {
  const deployments = table.find('apps', 'v1', 'deployments');
  if (!deployments) throw new Error('the table has no deployments');
  const body = {
    metadata: { name: 'd', namespace: 'n' },
    spec: {
      selector: { matchLabels: { a: 'b' } },
      template: { metadata: { labels: { a: 'b' } }, spec: { containers: [{ name: 'c', image: 'i:1' }] } },
    },
  };
  const { object } = create(deployments, body);
  const again = structuredClone(object) as Mutable<KubeObject>;
  deployments.strategy.prepareForUpdate?.(again, object, context);
  expect(again.metadata.generation).toBe(1);
  const changed = structuredClone(object) as Mutable<KubeObject> & { spec: { replicas: number } };
  changed.spec.replicas = 7;
  deployments.strategy.prepareForUpdate?.(changed, object, context);
  expect(changed.metadata.generation).toBe(2);
});

import { describe, expect, test } from 'vitest';
import { readReference } from '../../../../test/support/reference-data.ts';
import { create, createAsync, resourceOf } from './strategies.testing.ts';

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

const casesOf = (file: string): readonly Case[] => readReference(`parity/${file}.json`).cases;

/** Kinds whose errors depend on the request's version. */
const beyond = new Set([
  'Event',
  // Rejected by admission before validation.
  'Pod',
]);

/** The registry reports invalid names. */
const ofKind = ({ field }: { field: string }): boolean => field !== 'metadata.name';

describe('invalid objects get the recorded errors', () => {
  for (const { id, steps } of casesOf('golden')) {
    const [step] = steps;
    const resource = resourceOf(step?.body);
    if (!step?.expect || !resource || beyond.has(resource.data.kind)) continue;
    const causes = step.expect.body.details?.causes ?? [];
    test(id, async () => {
      const { found } = await createAsync(resource, step.body);
      const lines = found.map(({ field, body }) => `${field}: ${body}`);
      expect(lines.sort()).toEqual(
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
const OF_REGISTRY = /^\.metadata\.(uid|resourceVersion|creationTimestamp)$/;
const OF_ADMISSION = /^\.metadata\.finalizers=kubernetes\.io\/(pvc|vac)-protection$/;

/** Removes IDs, times and fields set by other parts of the server. */
function comparable(value: unknown, path = ''): unknown {
  if (OF_REGISTRY.test(path) || (Array.isArray(value) && OF_ADMISSION.test(`${path}=${value}`))) return undefined;
  if (typeof value === 'string')
    return value.replace(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, '<uid>').replaceAll(NAMESPACE, '<ns>');
  if (Array.isArray(value)) return value.map((item) => comparable(item, `${path}[]`));
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).map(([k, v]): [string, unknown] => [k, comparable(v, `${path}.${k}`)]);
  return Object.fromEntries(entries.filter(([, v]) => v !== undefined).sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** Kinds that get addresses, tokens or requesters from other parts of the server. */
const elsewhere = new Set(['Service', 'Pod', 'Namespace', 'CertificateSigningRequest', 'PersistentVolume']);

describe('objects get the recorded defaults', () => {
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

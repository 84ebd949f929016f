/** These responses were compared with a real kube-apiserver's. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Reply, startApiServer, type TestApiServer } from '../support/test-api-server.ts';

const sets = '/apis/apps/v1/namespaces/default/statefulsets';
const set = (fields: string) => `{"metadata":{"name":"s","annotations":{"a":"[1.0, 2]"}},"spec":{${fields},
  "selector":{"matchLabels":{"a":"b"}},"template":{"metadata":{"labels":{"a":"b"}},
  "spec":{"containers":[{"name":"c","image":"i","resources":{"limits":{"cpu":1.0,"memory":1e3}}}]}}}}`;

let api: TestApiServer;
beforeAll(async () => {
  api = await startApiServer();
  await api.done('POST', sets, set('"replicas":1'));
});
afterAll(() => api[Symbol.asyncDispose]());

describe('numbers with a fraction or exponent', () => {
  const refusal = (number: string) =>
    `json: cannot unmarshal number ${number} into Go struct field StatefulSetSpec.spec.replicas of type int32`;

  test.each(['1.0', '1e3', '1E+2', '1.50'])('%s is rejected as an integer', async (number) => {
    const { status, body } = await api.ask('POST', sets, set(`"replicas": ${number} `));
    expect([status, body.message]).toEqual([400, expect.stringContaining(refusal(number))]);
  });

  test.each([
    ['merge-patch+json', '{"spec":{"replicas":1.0}}', 422],
    ['json-patch+json', '[{"op":"add","path":"/spec/replicas","value":1.0}]', 422],
    ['json-patch+json', '[{"op":"add","path":"/x","value":1.5},{"op":"copy","from":"/x","path":"/y"}]', 200],
    ['strategic-merge-patch+json', '{"spec":{"replicas":1.0}}', 200],
  ])('in a %s, %s: %i', async (type, patch, code) => {
    const { status, body } = await api.ask('PATCH', `${sets}/s`, patch, { 'content-type': `application/${type}` });
    expect(status).toBe(code);
    if (code === 422) expect(body.message).toContain(refusal('1.0'));
  });

  test('are rejected as integers in DeleteOptions', async () => {
    const { body } = await api.ask('DELETE', `${sets}/s`, '{"gracePeriodSeconds":1.0}');
    expect(body.message).toContain('cannot unmarshal number 1.0');
  });
});

describe('metadata validation errors', () => {
  const metadata = { name: 's', labels: { 'a b': 'c' } };
  const fields = ({ body }: Reply): string[] => body.details.causes.map(({ field }: { field: string }) => field);

  test('of a PodDisruptionBudget are reported only once its spec is valid', async () => {
    const create = (spec: object) =>
      api.ask('POST', '/apis/policy/v1/namespaces/default/poddisruptionbudgets', { metadata, spec });
    expect(fields(await create({ minAvailable: -1 }))).toEqual(['spec.minAvailable']);
    expect(fields(await create({}))).toEqual(['metadata.labels']);
  });

  test('start with the name, even if the strategy validates it', async () => {
    const reply = await api.ask('POST', '/apis/networking.k8s.io/v1/ipaddresses', { metadata });
    expect(fields(reply).slice(0, 2)).toEqual(['metadata.name', 'metadata.labels']);
  });

  test("come before and after a StatefulSet's status errors", async () => {
    const patch = { metadata: { ...metadata, finalizers: ['a'] }, status: { observedGeneration: -1 } };
    expect(fields(await api.ask('PATCH', `${sets}/s/status`, patch)).join(' ')).toBe(
      'metadata.labels metadata.labels status.observedGeneration metadata.labels metadata.finalizers[0]',
    );
  });
});

test('a dry-run delete that would remove the orphan finalizer returns an empty object', async () => {
  const maps = '/api/v1/namespaces/default/configmaps';
  const made = await api.done('POST', maps, { metadata: { name: 'c', finalizers: ['orphan'] } });
  const { status, body } = await api.ask('DELETE', `${maps}/c`, { dryRun: ['All'], orphanDependents: false });
  expect([status, body]).toEqual([200, { kind: 'ConfigMap', apiVersion: 'v1', metadata: {} }]);
  expect(await api.done('GET', `${maps}/c`)).toEqual(made);
});

test('deleting a namespace with orphanDependents=false adds the foregroundDeletion finalizer', async () => {
  await api.done('POST', '/api/v1/namespaces', { metadata: { name: 'n' } });
  const { metadata } = await api.done('DELETE', '/api/v1/namespaces/n', { orphanDependents: false });
  expect(metadata.finalizers).toEqual(['foregroundDeletion']);
});

/** Responses that differ between 1.36 and later versions. */
import { connect } from 'node:http2';
import { afterAll, describe, expect, test } from 'vitest';
import { ask, json } from '../../src/control-plane/apiserver/http/server.testing.ts';
import { configmaps, pods } from '../../src/kube/api/core/v1.gen.ts';
import { startCluster } from '../../src/testing/cluster/index.ts';

describe.each([36, 37, 38])('1.%i', async (minor) => {
  const cluster = await startCluster({ kubernetesVersion: `1.${minor}`, nodes: 0, https: true });
  const [ca, cert, key] = ['certificate-authority', 'client-certificate', 'client-key'].map((name) =>
    Buffer.from(cluster.https?.kubeconfig.match(`${name}-data"?: *"?([\\w+/=]+)`)?.[1] ?? '', 'base64'),
  );
  const session = connect(cluster.https?.url ?? '', { ca, cert, key });
  afterAll(() => {
    session.close();
    return cluster.stop();
  });
  const post = (path: string, body: object) =>
    ask(session, 'POST', path, { 'content-type': 'application/json' }, JSON.stringify(body));
  const metadata = { name: 'a' };

  test("a Binding's node name is validated from 1.37", async () => {
    await cluster.client
      .resource(pods)
      .create('default', { metadata, spec: { containers: [{ name: 'c', image: 'i' }] } });
    const answer = await post('/api/v1/namespaces/default/pods/a/binding', { metadata, target: { name: 'Node' } });
    expect(json(answer)).toMatchObject(
      minor >= 37 ? { message: expect.stringContaining('target.name: Invalid value: "Node"') } : { code: 201 },
    );
  });

  test('a delete returns its resource version from 1.38', async () => {
    const created = await cluster.client.resource(configmaps).create('default', { metadata });
    const answer = await ask(session, 'DELETE', '/api/v1/namespaces/default/configmaps/a');
    const later = expect.toSatisfy((version: string) => Number(version) > Number(created.metadata.resourceVersion));
    expect(json(answer).metadata).toEqual(minor >= 38 ? { resourceVersion: later } : {});
  });

  test.each(['/apis/none.example.com', '/apis/none.example.com/v1/things', '/none'])(
    '%s returns a Status from 1.38',
    async (path) => {
      const answer = await ask(session, 'GET', path);
      expect(answer.status).toBe(404);
      if (minor >= 38)
        expect(json(answer)).toMatchObject({ kind: 'Status', reason: 'NotFound', message: '404 page not found' });
      else expect(answer.body.toString()).toBe('404 page not found\n');
    },
  );

  test('minItems and minProperties report Too few from 1.38', async () => {
    const properties = {
      list: { type: 'array', minItems: 2, items: { type: 'string' } },
      map: { type: 'object', minProperties: 1 },
    };
    const versions = [
      { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object', properties } } },
    ];
    await cluster.applyYaml(
      JSON.stringify({
        apiVersion: 'apiextensions.k8s.io/v1',
        kind: 'CustomResourceDefinition',
        metadata: { name: 'widgets.example.com' },
        spec: { group: 'example.com', scope: 'Cluster', names: { plural: 'widgets', kind: 'Widget' }, versions },
      }),
    );
    const widget = { apiVersion: 'example.com/v1', kind: 'Widget', metadata, list: ['a'], map: {} };
    expect(json(await post('/apis/example.com/v1/widgets', widget)).message).toContain(
      minor >= 38
        ? '[list: Too few: 1: must have at least 2 items, map: Too few: 0: must have at least 1 item]'
        : '[list: Invalid value: 1: list in body should have at least 2 items, map: Invalid value: 0: map in body should have at least 1 properties]',
    );
  });
});

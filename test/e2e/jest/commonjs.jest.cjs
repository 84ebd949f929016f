test('a CommonJS test file loads the package', async () => {
  const { configmaps, startCluster } = require('skiff/testing');
  expect(await import('skiff/testing')).toHaveProperty('startCluster', startCluster);
  const cluster = await startCluster();
  try {
    await cluster.applyYaml('apiVersion: v1\nkind: ConfigMap\nmetadata: { name: a }\ndata: { a: b }');
    expect((await cluster.client.resource(configmaps).get('default', 'a')).data).toStrictEqual({ a: 'b' });
  } finally {
    await cluster.stop();
  }
});

import { expect, test } from 'vitest';
import { portGrantValidation } from './node-ports.ts';
import { runPlugins } from './plugins.testing.ts';

test('mistyped port grants are refused', async () => {
  const create = (data: object, namespace = 'kube-system') => {
    const object = { metadata: { name: 'skiff-ports' }, data };
    return runPlugins([portGrantValidation()], { resource: 'configmaps', kind: 'ConfigMap', namespace, object });
  };
  await create({ 'tcp-22': 'gitlab', 'udp-53': 'a, b' });
  await create({ other: 'text' }, 'default');
  for (const key of ['22', 'TCP-22', 'tcp-0', 'tcp-022', 'tcp-65536'])
    await expect(create({ [key]: 'a' })).rejects.toThrow('such as "tcp-443"');
  for (const value of ['', '*', 'a b', 'a/web'])
    await expect(create({ 'tcp-22': value })).rejects.toThrow('namespaces');
});

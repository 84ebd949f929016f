import { expect, test } from 'vitest';
import { testScheduler } from '../../../../test/support/test-scheduler.ts';
import { nodes } from '../../../kube/api/core/v1.gen.ts';
import { neededFeatures } from './node-declared-features.ts';

test('a pod with an ML-DSA key needs a node that declares it', () => {
  const podCertificate = { signerName: 'example.com/a', keyType: 'MLDSA44', keyPath: 'key' };
  const spec = { containers: [], volumes: [{ name: 'v', projected: { sources: [{ podCertificate }] } }] };
  expect(neededFeatures({ spec })).toEqual(['PodCertificateMLDSA']);
});

test('a pod stays pending until a node declares the feature it needs, while other pods are scheduled', async () => {
  await using cluster = await testScheduler({}, { a: 1 });
  const container = { name: 'c', image: 'i', restartPolicy: 'Never' };
  const restartPolicyRules = [{ action: 'RestartAllContainers', exitCodes: { operator: 'In', values: [1] } }];
  await cluster.addPod('plain', { containers: [container] });
  await cluster.addPod('p', { containers: [{ ...container, restartPolicyRules }] });
  expect(await cluster.outcome('plain')).toBe('a');
  expect(await cluster.outcome('p')).toMatch("1 node(s) didn't match Pod's required features.");
  const body = { status: { declaredFeatures: ['RestartAllContainersOnContainerExits'] } };
  await cluster.client.resource(nodes).patch('', 'a', { type: 'merge', body }, { subresource: 'status' });
  await cluster.advance(1000);
  expect(await cluster.outcome('p')).toBe('a');
});

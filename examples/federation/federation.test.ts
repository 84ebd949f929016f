// Divides a Deployment between two member clusters, all in this process.

import { deployments, federate, propagationpolicies, startCluster } from 'skiff/testing';
import { expect, onTestFinished, test } from 'vitest';

test('runs two thirds of the replicas in the east', async () => {
  const hub = await startCluster({ addons: ['federation'] });
  const east = await startCluster({ https: true });
  const west = await startCluster({ https: true });
  onTestFinished(async () => {
    for (const cluster of [hub, east, west]) await cluster.stop();
  });
  await federate(hub, east, { name: 'east' });
  await federate(hub, west, { name: 'west' });

  const staticWeightList = [
    { targetCluster: { clusterNames: ['east'] }, weight: 2 },
    { targetCluster: { clusterNames: ['west'] }, weight: 1 },
  ];
  await hub.client.resource(propagationpolicies).create('default', {
    metadata: { name: 'web' },
    spec: {
      resourceSelectors: [{ apiVersion: 'apps/v1', kind: 'Deployment' }],
      placement: { replicaScheduling: { replicaSchedulingType: 'Divided', weightPreference: { staticWeightList } } },
    },
  });
  await hub.client.resource(deployments).create('default', {
    metadata: { name: 'web' },
    spec: {
      replicas: 6,
      selector: { matchLabels: { app: 'web' } },
      template: { metadata: { labels: { app: 'web' } }, spec: { containers: [{ name: 'web', image: 'web:1' }] } },
    },
  });

  const available = async ({ client }: typeof hub) =>
    (await client.resource(deployments).get('default', 'web')).status.availableReplicas;
  await hub.waitFor(async () => (await available(hub)) === 6);
  expect([await available(east), await available(west)]).toEqual([4, 2]);
});

// Applies gpus.yaml to a simulated cluster and checks the device allocations.
import { readFileSync } from 'node:fs';
import {
  deployments,
  deviceclasses,
  type KubeObject,
  type Pod,
  pods,
  type ResourceType,
  resourceclaims,
  resourceclaimtemplates,
  resourceslices,
  startCluster,
  type TestCluster,
} from 'skiff/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';

const types: readonly ResourceType[] = [deviceclasses, resourceslices, resourceclaimtemplates, deployments];

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await startCluster({ nodes: 2 });
});
afterAll(() => cluster.stop());

test('allocates two large GPUs among three pods, and reallocates one when its pod is deleted', async () => {
  const namespace = await cluster.createNamespace('training');
  for (const document of parseAllDocuments(readFileSync(new URL('gpus.yaml', import.meta.url), 'utf8'))) {
    const object = document.toJS() as KubeObject;
    const type = types.find(({ kind }) => kind === object.kind);
    if (!type) throw new Error(`unknown kind ${object.kind}`);
    await cluster.client.resource(type).create(type.namespaced ? namespace : '', object);
  }

  const trainers = async (phase: string, count: number): Promise<readonly Pod[]> =>
    cluster.waitFor(async () => {
      const { items } = await cluster.client.resource(pods).list(namespace);
      const some = items.filter(({ status, metadata }) => status.phase === phase && !metadata.deletionTimestamp);
      return some.length === count ? some : undefined;
    }, 60_000);
  const inUse = async (): Promise<readonly string[]> => {
    const { items } = await cluster.client.resource(resourceclaims).list(namespace);
    return items.flatMap(({ status }) => (status.allocation?.devices.results ?? []).map(({ device }) => device)).sort();
  };

  const [first] = await trainers('Running', 2);
  const [waiting] = await trainers('Pending', 1);
  expect(await inUse()).toEqual(['gpu-1', 'gpu-2']);
  const message = await cluster.waitFor(async () => {
    const { status } = await cluster.client.resource(pods).get(namespace, waiting?.metadata.name ?? '');
    return status.conditions?.find(({ reason }) => reason === 'Unschedulable')?.message;
  }, 60_000);
  expect(message).toContain('0/2 nodes are available: 2 cannot allocate all claims.');

  // The Deployment replaces the deleted pod, so one of three is Pending again.
  await cluster.client.resource(pods).delete(namespace, first?.metadata.name ?? '', { gracePeriodSeconds: 0 });
  await trainers('Running', 2);
  await trainers('Pending', 1);
  expect(await inUse()).toEqual(['gpu-1', 'gpu-2']);

  // Deleting the pods deletes their ResourceClaims and frees the GPUs.
  await cluster.client.resource(deployments).delete(namespace, 'trainer', { propagationPolicy: 'Foreground' });
  await cluster.waitFor(async () => (await inUse()).length === 0, 60_000);
});

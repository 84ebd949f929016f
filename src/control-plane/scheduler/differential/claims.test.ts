/** Compares the volume and DRA plugins with a naive reference implementation, on randomly generated clusters. */

import { expect, test } from 'vitest';
import { NAMESPACE, testCluster } from '../../../../test/support/controller-cluster.ts';
import { caseCount, testSeeds } from '../../../../test/support/seed.ts';
import { type Node, type Pod, persistentvolumeclaims, persistentvolumes } from '../../../kube/api/core/v1.gen.ts';
import { deviceclasses, resourceclaims, resourceslices } from '../../../kube/api/resource/v1.gen.ts';
import { csidrivers, csinodes, csistoragecapacities, storageclasses } from '../../../kube/api/storage/v1.gen.ts';
import type { Client } from '../../../kube/client/client.ts';
import { Cache } from '../cache/cache.ts';
import { explainPlacement } from '../explain.ts';
import { makeNode, makePod, nodeProfile, withPlugins } from '../fixtures.testing.ts';
import type { Handle } from '../framework/types.ts';
import { podInfo } from '../model/pod-info.ts';
import { dynamicResources } from '../plugins/dynamic-resources.ts';
import { nodeVolumeLimits } from '../plugins/node-volume-limits.ts';
import { volumeBinding } from '../plugins/volume-binding.ts';
import { volumeRestrictions } from '../plugins/volume-restrictions.ts';
import { volumeZone } from '../plugins/volume-zone.ts';
import { RandomCluster } from '../random-cluster.testing.ts';
import { compileProfile } from '../runtime/schedule-pod.ts';
import { startScheduler } from '../scheduler.ts';

const ZONE = 'topology.kubernetes.io/zone';
const DRIVER = 'example.com';
const times = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i));
const zones = ['z0', 'z1', 'z2'];

/** Sizes are in Gi. A device is represented by its model number. */
const randomFacts = (c: RandomCluster) => ({
  nodes: times(5, (i) => ({
    name: `n${i}`,
    volumeLimit: 1 + c.upTo(4),
    devices: times(1 + c.upTo(5), () => c.upTo(2)),
  })),
  bound: times(8, (i) => ({
    name: `bound-${i}`,
    isForOnePod: i === 0,
    affinity: i === 1 ? c.one(zones) : undefined,
    label: i === 2 ? c.one(zones) : undefined,
  })),
  unbound: times(6, (i) => ({ name: `unbound-${i}`, isLocal: i % 2 === 0, size: 1 + c.upTo(6) })),
  localVolumes: times(5, (i) => ({ name: `local-${i}`, zone: c.one(zones), size: 1 + c.upTo(8) })),
  capacities: zones.map((zone) => ({ zone, size: c.upTo(9) })),
  deviceClaims: times(5, (i) => ({
    name: `devices-${i}`,
    alternatives: times(1 + c.upTo(3), () => ({ model: c.upTo(2), count: 1 + c.upTo(3) })),
  })),
});
type Facts = ReturnType<typeof randomFacts>;

async function createVolumes(client: Client, facts: Facts): Promise<void> {
  const [volumes, claims] = [client.resource(persistentvolumes), client.resource(persistentvolumeclaims)];
  const inZone = (zone: string) => ({
    required: { nodeSelectorTerms: [{ matchExpressions: [{ key: ZONE, operator: 'In' as const, values: [zone] }] }] },
  });
  await client.resource(csidrivers).create('', { metadata: { name: DRIVER }, spec: { storageCapacity: true } });
  for (const [name, provisioner] of Object.entries({ local: 'kubernetes.io/no-provisioner', csi: DRIVER }))
    await client
      .resource(storageclasses)
      .create('', { metadata: { name }, provisioner, volumeBindingMode: 'WaitForFirstConsumer' });
  for (const { zone, size } of facts.capacities) {
    const where = { storageClassName: 'csi', nodeTopology: { matchLabels: { [ZONE]: zone } } };
    await client
      .resource(csistoragecapacities)
      .create(NAMESPACE, { metadata: { name: zone }, ...where, capacity: `${size}Gi` });
  }
  for (const { name, volumeLimit: count } of facts.nodes) {
    const drivers = [{ name: DRIVER, nodeID: name, allocatable: { count } }];
    await client.resource(csinodes).create('', { metadata: { name }, spec: { drivers } });
  }
  for (const { name, isForOnePod, affinity, label } of facts.bound) {
    const accessModes = [isForOnePod ? 'ReadWriteOncePod' : 'ReadWriteMany'] as const;
    const [capacity, csi] = [{ storage: '1Gi' }, { driver: DRIVER, volumeHandle: name }];
    await volumes.create('', {
      metadata: { name, ...(label && { labels: { [ZONE]: label } }) },
      spec: { accessModes, capacity, csi, ...(affinity && { nodeAffinity: inZone(affinity) }) },
    });
    await claims.create(NAMESPACE, {
      metadata: { name, annotations: { 'pv.kubernetes.io/bind-completed': 'yes' } },
      spec: { accessModes, volumeName: name, resources: { requests: capacity } },
    });
  }
  const accessModes = ['ReadWriteOnce'] as const;
  for (const { name, zone, size } of facts.localVolumes) {
    const spec = { accessModes, storageClassName: 'local', capacity: { storage: `${size}Gi` }, local: { path: '/a' } };
    const volume = await volumes.create('', { metadata: { name }, spec: { ...spec, nodeAffinity: inZone(zone) } });
    await volumes.updateStatus({ ...volume, status: { phase: 'Available' } });
  }
  for (const { name, isLocal, size } of facts.unbound) {
    const resources = { requests: { storage: `${size}Gi` } };
    await claims.create(NAMESPACE, {
      metadata: { name },
      spec: { accessModes, resources, storageClassName: isLocal ? 'local' : 'csi' },
    });
  }
}

async function createDevices(client: Client, facts: Facts): Promise<void> {
  for (const model of [0, 1]) {
    const selectors = [{ cel: { expression: `device.attributes["${DRIVER}"].model == ${model}` } }];
    await client.resource(deviceclasses).create('', { metadata: { name: `m${model}` }, spec: { selectors } });
  }
  for (const { name, devices: models } of facts.nodes) {
    const devices = models.map((int, i) => ({ name: `d${i}`, attributes: { model: { int } } }));
    const spec = { driver: DRIVER, nodeName: name, pool: { name, generation: 1, resourceSliceCount: 1 }, devices };
    await client.resource(resourceslices).create('', { metadata: { name }, spec });
  }
  for (const { name, alternatives } of facts.deviceClaims) {
    const firstAvailable = alternatives.map(({ model, count }, i) => ({
      name: `a${i}`,
      deviceClassName: `m${model}`,
      count,
    }));
    const spec = { devices: { requests: [{ name: 'r', firstAvailable }] } };
    await client.resource(resourceclaims).create(NAMESPACE, { metadata: { name }, spec });
  }
}

/** By node: the plugins that reject it, or else the score of DynamicResources. */
function byThePlainRules(facts: Facts, nodes: readonly Node[], placed: readonly Pod[], pod: Pod) {
  const usedBy =
    (...pods: readonly Pod[]) =>
    ({ name }: { readonly name: string }) =>
      pods.some(({ spec }) => spec.volumes?.some((volume) => volume.name === name));
  const [bound, unbound] = [facts.bound.filter(usedBy(pod)), facts.unbound.filter(usedBy(pod))];
  const local = unbound.filter(({ isLocal }) => isLocal);
  const provisioned = unbound.filter(({ isLocal }) => !isLocal);
  const wanted = facts.deviceClaims.find(({ name }) => name === pod.spec.resourceClaims?.[0]?.name);
  const judged = facts.nodes.map(({ name, volumeLimit, devices }, i) => {
    const zone = nodes[i]?.metadata.labels?.[ZONE];
    const here = (one: { readonly zone: string }) => one.zone === zone;
    const atLeast = (size: number, all: readonly { readonly size: number }[]) =>
      all.filter((one) => one.size >= size).length;
    const attached = facts.bound.filter(usedBy(...placed.filter(({ spec }) => spec.nodeName === name)));
    const added = bound.filter((one) => !attached.includes(one)).length + provisioned.length;
    const choice = wanted?.alternatives.findIndex(
      ({ model, count }) => devices.filter((one) => one === model).length >= count,
    );
    const refusers = Object.entries({
      DynamicResources: choice !== -1,
      NodeVolumeLimits: added === 0 || attached.length + added <= volumeLimit,
      VolumeBinding:
        bound.every(({ affinity = zone }) => affinity === zone) &&
        local.every(({ size }) => atLeast(size, facts.localVolumes.filter(here)) >= atLeast(size, local)) &&
        provisioned.every(({ size }) => atLeast(size, facts.capacities.filter(here)) > 0),
      VolumeRestrictions: !bound.filter(({ isForOnePod }) => isForOnePod).some(usedBy(...placed)),
      VolumeZone: bound.every(({ label = zone }) => label === zone),
    }).flatMap(([plugin, passes]) => (passes ? [] : plugin));
    return { name, refusers, points: choice === undefined || refusers.length > 0 ? 0 : 8 - choice };
  });
  const most = Math.max(1, ...judged.map(({ points }) => points));
  return new Map(
    judged.map(({ name, refusers, points }) => [name, refusers.join() || 2 * Math.floor((100 * points) / most)]),
  );
}

async function compare(seed: number, clusters: number, seen: Set<string | number>): Promise<void> {
  const c = new RandomCluster(seed);
  const facts = randomFacts(c);
  const given = Promise.withResolvers<Handle>();
  const Witness = (handle: Handle) => {
    given.resolve(handle);
    return { name: 'Witness' };
  };
  const server = await testCluster((context) =>
    startScheduler({ ...context, configuration: withPlugins({ Witness }) }),
  );
  await createVolumes(server.client, facts);
  await createDevices(server.client, facts);
  await server.quiet();
  await server.stop();
  const podWith = (claims: readonly { readonly name: string }[], spec: Partial<Pod['spec']>) => {
    const volumes = claims.flatMap(
      ({ name }) => c.maybe(0.15, () => ({ name, persistentVolumeClaim: { claimName: name } })) ?? [],
    );
    return makePod({ namespace: NAMESPACE, spec: { volumes, ...spec } });
  };
  for (let i = 0; i < clusters; i++) {
    const cache = new Cache();
    const handle = { ...(await given.promise), cache };
    const profile = nodeProfile(
      dynamicResources(handle, { filterTimeoutMs: 0, bindingTimeoutMs: 1000 }),
      nodeVolumeLimits(handle),
      volumeBinding(handle, { bindTimeoutSeconds: 1 }),
      volumeRestrictions(handle),
      volumeZone(handle),
    );
    const nodes = facts.nodes.map(({ name }) => makeNode({ name, labels: { [ZONE]: c.one(zones) } }));
    const placed = times(c.upTo(6), () => podWith(facts.bound, { nodeName: c.one(facts.nodes).name }));
    for (const node of nodes) cache.setNode(node);
    for (const other of placed) cache.setPod(other);
    const { name } = c.one(facts.deviceClaims);
    const pod = podWith([...facts.bound, ...facts.unbound], {
      resourceClaims: c.maybe(0.5, () => [{ name, resourceClaimName: name }]),
    });
    const results = new Map(
      explainPlacement(compileProfile(profile), podInfo(pod), cache.nodes).map((verdict) => [
        verdict.node,
        'refusals' in verdict
          ? verdict.refusals.map(({ plugin }) => plugin).join()
          : (verdict.scores.find(({ plugin }) => plugin === 'DynamicResources')?.score ?? 0),
      ]),
    );
    expect(results, `seed ${seed}, cluster ${i}`).toEqual(byThePlainRules(facts, nodes, placed, pod));
    for (const one of results.values()) seen.add(one);
  }
}

test('feasible nodes and scores match the reference for pods with volumes and devices', async () => {
  const seen = new Set<string | number>();
  for (const seed of testSeeds(caseCount(6, 20))) await compare(seed, 100, seen);
  const each = ['DynamicResources', 'NodeVolumeLimits', 'VolumeBinding', 'VolumeRestrictions', 'VolumeZone'];
  expect([...seen]).toEqual(expect.arrayContaining([...each, 200, 174, 150]));
});

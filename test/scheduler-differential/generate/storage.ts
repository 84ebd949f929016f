import {
  nodes,
  type PersistentVolume,
  type PersistentVolumeClaim,
  persistentvolumeclaims,
  persistentvolumes,
  pods,
  type Volume,
} from '../../../src/kube/api/core/v1.gen.ts';
import { claimNamesOf, volumeAnnotations } from '../../../src/kube/api/helpers/persistent-volumes.ts';
import type { Draft, KubeObject } from '../../../src/kube/api/machinery/resource.ts';
import {
  csidrivers,
  csinodes,
  csistoragecapacities,
  storageclasses,
  volumeattachments,
} from '../../../src/kube/api/storage/v1.gen.ts';
import { keyOf } from '../../../src/kube/client/store.ts';
import { BOUND_EPHEMERAL, twinClaimOf } from '../equivalents.ts';
import { create, patch, remove, type Step } from '../steps.ts';
import { HOSTNAME, ZONE, zones } from './placement.ts';
import { type Steps, some, type World } from './world.ts';

const drivers = ['disk.example.com', 'ebs.csi.aws.com'];
const classes = ['local', 'dynamic', 'zonal', 'immediate'];
const modes = ['ReadWriteOnce', 'ReadWriteOnce', 'ReadWriteOnce', 'ReadWriteMany', 'ReadWriteOncePod'] as const;
const bound = { [volumeAnnotations.bindCompleted]: 'yes' };

function createClass({ chance }: World, name: string): Step {
  return create(storageclasses, name, {
    provisioner:
      name === 'local'
        ? 'kubernetes.io/no-provisioner'
        : chance.pick([...drivers, ...drivers, 'kubernetes.io/aws-ebs']),
    volumeBindingMode: name === 'immediate' ? 'Immediate' : 'WaitForFirstConsumer',
    ...(name === 'zonal' && {
      allowedTopologies: [{ matchLabelExpressions: [{ key: ZONE, values: some(chance, zones, 2) }] }],
    }),
  });
}

function createCsiNode({ chance }: World, name: string): Step {
  const limited = (driver: string) => ({
    name: driver,
    nodeID: name,
    ...(!chance.oneIn(6) && { allocatable: { count: chance.below(4) } }),
  });
  // As every kubelet does.
  const annotations = { 'storage.alpha.kubernetes.io/migrated-plugins': 'kubernetes.io/aws-ebs' };
  return create(csinodes, name, {
    metadata: { annotations },
    spec: { drivers: drivers.filter(() => !chance.oneIn(6)).map(limited) },
  });
}

function createCapacity(world: World): Step {
  const { chance } = world;
  const size = () => chance.pick(['1Gi', '2Gi', '10Gi', undefined]);
  return create(csistoragecapacities, `a/s${world.serial()}`, {
    storageClassName: chance.pick(['dynamic', 'zonal']),
    nodeTopology: chance.oneIn(5) ? chance.pick([{}, undefined]) : { matchLabels: { [ZONE]: chance.pick(zones) } },
    capacity: size(),
    maximumVolumeSize: chance.oneIn(3) ? size() : undefined,
  });
}

/** Sizes differ, because kube-scheduler chooses at random among volumes of one size. */
function volumeOf(world: World, name: string, isEphemeral = false): Draft<PersistentVolume> {
  const { chance } = world;
  const where = chance.pick([
    { matchExpressions: [{ key: HOSTNAME, operator: 'In' as const, values: [`n${chance.below(4)}`] }] },
    { matchExpressions: [{ key: ZONE, operator: 'In' as const, values: some(chance, zones, 2) }] },
    // kube-scheduler ignores matchFields here, and Skiff does not.
    { matchExpressions: [{ key: 'disk', operator: 'Exists' as const }] },
    undefined,
    undefined,
  ]);
  const zone = { [chance.pick([ZONE, 'failure-domain.beta.kubernetes.io/zone'])]: some(chance, zones, 2).join('__') };
  return {
    // kube-scheduler ignores the zone labels of an ephemeral volume, so only `boundEphemeral` has them.
    metadata: { labels: { ...(chance.oneIn(4) && !isEphemeral && zone), ...(chance.oneIn(2) && { fast: 'yes' }) } },
    spec: {
      storageClassName: chance.pick(['local', 'local', 'local', 'dynamic']),
      capacity: { storage: `${chance.pick([1, 2, 3, 3]) * 1024 + world.serial()}Mi` },
      accessModes: chance.oneIn(4) ? [chance.pick(modes)] : ['ReadWriteOnce', 'ReadWriteMany'],
      volumeMode: chance.oneIn(10) ? 'Block' : 'Filesystem',
      ...(chance.oneIn(6)
        ? { awsElasticBlockStore: { volumeID: `vol-${name}` } }
        : { csi: { driver: chance.pick(drivers), volumeHandle: chance.oneIn(8) ? 'shared' : name } }),
      ...(where && { nodeAffinity: { required: { nodeSelectorTerms: [where] } } }),
    },
  };
}

function* createFreeVolume(world: World): Steps {
  const name = `v${world.serial()}`;
  yield create(persistentvolumes, name, volumeOf(world, name));
  const phase = world.chance.oneIn(10) ? 'Released' : 'Available';
  yield patch('volume phase', persistentvolumes, name, { status: { phase } }, 'status');
}

function claimSpecOf(world: World): Draft<PersistentVolumeClaim['spec']> {
  const { chance } = world;
  return {
    storageClassName: chance.oneIn(12)
      ? chance.pick(['immediate', ''])
      : chance.pick(['local', 'dynamic', 'dynamic', 'zonal']),
    accessModes: [chance.pick(modes)],
    resources: { requests: { storage: `${chance.pick([0, 1, 2]) * 1024 + world.serial()}Mi` } },
    ...(chance.oneIn(8) && { selector: { matchLabels: { fast: 'yes' } } }),
  };
}

/** A claim that is unbound, bound, or in one of the states between. */
function* createClaim(
  world: World,
  namespace: string,
  name: string,
  metadata: Draft<KubeObject['metadata']> = {},
): Steps {
  const { chance } = world;
  const key = `${namespace}/${name}`;
  const spec = claimSpecOf(world);
  if (chance.oneIn(2)) return yield create(persistentvolumeclaims, key, { metadata, spec });
  const volumeName = `v${world.serial()}`;
  const volume = volumeOf(world, volumeName, metadata.ownerReferences !== undefined);
  const state = chance.oneIn(4) ? chance.pick(['no volume', 'lost', 'reserved', 'named', 'terminating']) : 'bound';
  // The volume controller binds a reserved volume of another class by itself, and never one without the claim's access modes.
  const { storageClassName, accessModes } = state === 'reserved' ? spec : (volume.spec ?? {});
  const reserved = { ...volume.spec, storageClassName, accessModes, claimRef: { namespace, name } };
  if (state !== 'no volume' && state !== 'lost')
    yield create(persistentvolumes, volumeName, { ...volume, spec: reserved });
  const annotations = state === 'reserved' || state === 'named' ? undefined : bound;
  yield create(persistentvolumeclaims, key, {
    metadata: { ...metadata, annotations },
    spec: { ...spec, ...(state !== 'reserved' && { volumeName }) },
  });
  if (state === 'terminating') {
    yield patch('claim finalizer', persistentvolumeclaims, key, { metadata: { finalizers: ['example.com/hold'] } });
    yield { ...remove(persistentvolumeclaims, key), isGraceful: true };
  }
  if (state === 'lost') yield patch('claim lost', persistentvolumeclaims, key, { status: { phase: 'Lost' } }, 'status');
}

export function* setUpStorage(world: World): Steps {
  const { chance, mirror } = world;
  for (const name of classes) if (!chance.oneIn(8)) yield createClass(world, name);
  for (const { metadata } of mirror.list(nodes)) if (!chance.oneIn(5)) yield createCsiNode(world, metadata.name);
  if (!world.has('volumes')) return;
  for (let i = chance.below(6); i > 0; i--) yield* createFreeVolume(world);
  if (chance.oneIn(2)) return;
  yield create(csidrivers, chance.pick(drivers), { spec: { storageCapacity: true } });
  for (let i = chance.below(5); i > 0; i--) yield createCapacity(world);
}

/** Yields the steps that must precede the pod, and returns its volumes. */
export function* volumesOf(world: World, namespace: string): Generator<Step, Draft<Volume>[]> {
  const { chance, mirror } = world;
  const volumes: Draft<Volume>[] = [];
  for (let i = world.uses('volumes') ? chance.pick([1, 1, 2, 3]) : 0; i > 0; i--) {
    const name = `d${i}`;
    const old =
      chance.oneIn(3) &&
      world.any(mirror.list(persistentvolumeclaims).filter(({ metadata }) => metadata.namespace === namespace));
    const claimName = old ? old.metadata.name : `c${world.serial()}`;
    if (chance.oneIn(10)) volumes.push({ name, ephemeral: { volumeClaimTemplate: { spec: claimSpecOf(world) } } });
    else {
      if (!old && !chance.oneIn(15)) yield* createClaim(world, namespace, claimName);
      volumes.push({ name, persistentVolumeClaim: { claimName } });
    }
  }
  const [id, readOnly] = [`disk-${chance.below(3)}`, chance.oneIn(2)];
  const disks = [
    { gcePersistentDisk: { pdName: id, readOnly } },
    { awsElasticBlockStore: { volumeID: `vol-${id}`, readOnly } },
    { iscsi: { iqn: `iqn.2020-01.com.example:${id}`, targetPortal: '127.0.0.1', lun: 0, readOnly } },
    { rbd: { monitors: some(chance, ['m0', 'm1'], 2), image: id, readOnly } },
  ];
  if (world.uses('disks')) volumes.push({ name: 'disk', ...chance.pick(disks) });
  return volumes;
}

const ownedByPod = (name: string) => ({
  ownerReferences: [{ apiVersion: 'v1', kind: pods.kind, name, controller: true }],
});

/** An ephemeral volume with zone labels, and the twin that its equivalent needs. Neither changes later. */
export function* boundEphemeral(world: World, namespace: string, pod: string): Generator<Step, Draft<Volume>> {
  const spec = { ...claimSpecOf(world), accessModes: ['ReadWriteOnce' as const] };
  const labels = { [ZONE]: some(world.chance, zones, 2).join('__') };
  const volume = { accessModes: spec.accessModes, capacity: { storage: '4Gi' }, hostPath: { path: '/data' } };
  for (const name of [`${pod}-${BOUND_EPHEMERAL}`, twinClaimOf(pod)]) {
    yield create(persistentvolumes, name, { metadata: { labels }, spec: { ...volume, claimRef: { namespace, name } } });
    yield create(persistentvolumeclaims, `${namespace}/${name}`, {
      metadata: { annotations: bound },
      spec: { ...spec, volumeName: name },
    });
  }
  return { name: BOUND_EPHEMERAL, ephemeral: { volumeClaimTemplate: { spec } } };
}

export const adoptEphemeral = (namespace: string, pod: string): Step =>
  patch('claim adopted', persistentvolumeclaims, `${namespace}/${pod}-${BOUND_EPHEMERAL}`, {
    metadata: ownedByPod(pod),
  });

/** Creates a claim that a pending pod lacks, or completes its binding. */
function* supplyClaim(world: World): Steps {
  const { mirror } = world;
  for (const {
    metadata: { namespace = '', name },
    spec,
  } of mirror.pending) {
    for (const volume of spec.volumes ?? []) {
      const claimName = volume.ephemeral ? `${name}-${volume.name}` : volume.persistentVolumeClaim?.claimName;
      if (!claimName) continue;
      const claim = mirror.get(persistentvolumeclaims, `${namespace}/${claimName}`);
      if (!claim) return yield* createClaim(world, namespace, claimName, volume.ephemeral && ownedByPod(name));
      const { volumeName } = claim.spec;
      if (volumeName && !mirror.get(persistentvolumes, volumeName)) {
        const made = volumeOf(world, volumeName, volume.ephemeral !== undefined);
        return yield create(persistentvolumes, volumeName, {
          ...made,
          spec: { ...made.spec, claimRef: { namespace, name: claimName } },
        });
      }
      if (volumeName && !claim.metadata.annotations)
        return yield patch('claim bound', persistentvolumeclaims, keyOf(claim), { metadata: { annotations: bound } });
    }
  }
}

export function* changeStorage(world: World): Steps {
  const { chance, mirror } = world;
  const node = world.any(mirror.list(nodes))?.metadata.name ?? 'n0';
  const volume = world.any(mirror.list(persistentvolumes));
  const driver = chance.pick(drivers);
  const change = chance.below(14);
  if (change < 3) yield* supplyClaim(world);
  else if (change < 5) yield* createFreeVolume(world);
  else if (change < 7) {
    if (mirror.get(csinodes, node)) yield remove(csinodes, node);
    if (chance.oneIn(2)) yield createCsiNode(world, node);
  } else if (change < 8) {
    const name = chance.pick(classes);
    if (mirror.get(storageclasses, name)) yield remove(storageclasses, name);
    yield createClass(world, name);
  } else if (change < 9) yield createCapacity(world);
  else if (change < 10) {
    const old = mirror.get(csidrivers, driver);
    if (!old) yield create(csidrivers, driver, { spec: { storageCapacity: true } });
    else
      yield chance.oneIn(2)
        ? remove(csidrivers, driver)
        : patch('driver', csidrivers, driver, { spec: { storageCapacity: !old.spec.storageCapacity } });
  } else if (change < 11 && volume?.spec.csi) {
    const spec = {
      attacher: volume.spec.csi.driver,
      nodeName: node,
      source: { persistentVolumeName: volume.metadata.name },
    };
    yield create(volumeattachments, `t${world.serial()}`, { spec });
  } else if (change < 12 && volume && !keyOf(volume).endsWith(BOUND_EPHEMERAL))
    yield patch('volume labels', persistentvolumes, keyOf(volume), { metadata: { labels: null } });
  else yield* removeUnused(world);
}

/** Finalizers keep a claim that a running pod uses, and a volume that is bound or attached. */
function* removeUnused(world: World): Steps {
  const { mirror } = world;
  const used = mirror.list(pods, ({ spec }) => !!spec.nodeName).flatMap(claimNamesOf);
  const attachments = mirror.list(volumeattachments);
  const claims = mirror.list(persistentvolumeclaims);
  const kept = [
    ...claims.map(({ spec }) => spec.volumeName),
    ...attachments.map(({ spec }) => spec.source.persistentVolumeName),
  ];
  const removals = world.chance.pick([
    attachments.map((one) => remove(volumeattachments, keyOf(one))),
    claims
      .filter(({ metadata }) => !used.includes(metadata.name) && !metadata.name.endsWith(BOUND_EPHEMERAL))
      .map((one) => remove(persistentvolumeclaims, keyOf(one))),
    mirror
      .list(persistentvolumes, (one) => !kept.includes(keyOf(one)))
      .map((one) => remove(persistentvolumes, keyOf(one))),
  ]);
  const removal = world.any(removals);
  if (removal) yield removal;
}

import { nodes, type PodResourceClaim, pods } from '../../../src/kube/api/core/v1.gen.ts';
import type { Draft } from '../../../src/kube/api/machinery/resource.ts';
import {
  deviceclasses,
  type ResourceSlice,
  resourceclaims,
  resourceslices,
} from '../../../src/kube/api/resource/v1.gen.ts';
import { keyOf } from '../../../src/kube/client/store.ts';
import { create, patch, remove, type Step } from '../steps.ts';
import { ZONE, zones } from './placement.ts';
import { type Steps, several, type World } from './world.ts';

/** A node reaches one pool of each driver, because kube-scheduler tries pools in random order. */
const LOCAL = 'gpu.example.com';
const SHARED = 'net.example.com';
const classes = { gpu: LOCAL, net: SHARED };

const cel = (expression: string) => [{ cel: { expression } }];

const devicesOf = ({ chance }: World): Draft<ResourceSlice['spec']['devices']> =>
  several(chance, 4, (i) => ({
    name: `d${i}`,
    attributes: { model: { string: chance.pick(['small', 'large']) }, numa: { int: chance.below(2) } },
    capacity: { memory: { value: chance.pick(['8Gi', '40Gi']) } },
  }));

const createClass = (name: string, driver: string): Step =>
  create(deviceclasses, name, { spec: { selectors: cel(`device.driver == "${driver}"`) } });

function createSlice(world: World, name: string): Step {
  const nodeSelector = {
    nodeSelectorTerms: [
      { matchExpressions: [{ key: ZONE, operator: 'In' as const, values: [world.chance.pick(zones)] }] },
    ],
  };
  const where = name !== 'net' ? { nodeName: name } : world.chance.oneIn(2) ? { allNodes: true } : { nodeSelector };
  const pool = { name, generation: 1, resourceSliceCount: 1 };
  return create(resourceslices, name, {
    spec: { driver: name === 'net' ? SHARED : LOCAL, pool, ...where, devices: devicesOf(world) },
  });
}

export function* setUpDevices(world: World): Steps {
  const { chance, mirror } = world;
  for (const [name, driver] of Object.entries(classes)) if (!chance.oneIn(8)) yield createClass(name, driver);
  for (const name of ['net', ...mirror.list(nodes).map(keyOf)]) if (!chance.oneIn(3)) yield createSlice(world, name);
}

function createClaim({ chance }: World, key: string): Step {
  const deviceClassName = chance.pick(['gpu', 'gpu', 'gpu', 'net'] as const);
  const driver = classes[deviceClassName];
  const selectors = [
    `device.attributes["${driver}"].model == "large"`,
    `device.capacity["${driver}"].memory.isLessThan(quantity("16Gi"))`,
  ];
  // 1.34 returns to the first alternative after one device of a later one that asks for all.
  const wanted = (isFirst = true) => ({
    deviceClassName,
    ...(chance.oneIn(8) && isFirst ? { allocationMode: 'All' as const } : { count: chance.pick([1, 1, 1, 2]) }),
    ...(chance.oneIn(3) && { selectors: cel(chance.pick(selectors)) }),
  });
  const requests = several(chance, chance.pick([1, 1, 2]), (i) =>
    chance.oneIn(5)
      ? { name: `r${i}`, firstAvailable: ['a', 'b'].map((name) => ({ name, ...wanted(name === 'a') })) }
      : { name: `r${i}`, exactly: wanted() },
  );
  const constraints = chance.oneIn(4) ? [{ matchAttribute: `${driver}/numa` }] : undefined;
  return create(resourceclaims, key, { spec: { devices: { requests, constraints } } });
}

/** Yields the steps that must precede the pod, and returns its claims. */
export function* deviceClaimsOf(world: World, namespace: string): Generator<Step, Draft<PodResourceClaim>[]> {
  const { chance, mirror } = world;
  const names = new Set<string>();
  for (let i = world.uses('devices') ? chance.pick([1, 1, 1, 2]) : 0; i > 0; i--) {
    const old =
      chance.oneIn(4) &&
      world.any(mirror.list(resourceclaims).filter(({ metadata }) => metadata.namespace === namespace));
    const name = old ? old.metadata.name : `g${world.serial()}`;
    if (!old && !chance.oneIn(12)) yield createClaim(world, `${namespace}/${name}`);
    names.add(name);
  }
  return [...names].map((name) => ({ name, resourceClaimName: name }));
}

export function* changeDevices(world: World): Steps {
  const { chance, mirror } = world;
  const wanted = mirror.pending.flatMap(
    ({ metadata, spec }) => spec.resourceClaims?.map(({ name }) => `${metadata.namespace}/${name}`) ?? [],
  );
  const missingClaim = wanted.find((key) => !mirror.get(resourceclaims, key));
  const missingClass = Object.entries(classes).find(([name]) => !mirror.get(deviceclasses, name));
  const allocated = world.any(mirror.list(resourceclaims).filter(({ status }) => status.allocation));
  const name = chance.pick(['net', ...mirror.list(nodes).map(keyOf)]);
  if (missingClaim) yield createClaim(world, missingClaim);
  else if (missingClass) yield createClass(...missingClass);
  else if (allocated && chance.oneIn(2)) {
    // What the ResourceClaim controller does once the pods are gone.
    for (const user of allocated.status.reservedFor ?? []) {
      const key = `${allocated.metadata.namespace}/${user.name}`;
      if (mirror.get(pods, key)) yield remove(pods, key);
    }
    const status = chance.oneIn(3) ? { reservedFor: null } : { reservedFor: null, allocation: null };
    yield chance.oneIn(4)
      ? remove(resourceclaims, keyOf(allocated))
      : patch('claim released', resourceclaims, keyOf(allocated), { status }, 'status');
  } else if (!mirror.get(resourceslices, name)) yield createSlice(world, name);
  else if (chance.oneIn(5)) yield remove(resourceslices, name);
  else
    yield patch('slice devices', resourceslices, name, {
      spec: { pool: { generation: world.serial() }, devices: devicesOf(world) },
    });
}

import { type Node, nodes, type Pod, pods } from '../../../src/kube/api/core/v1.gen.ts';
import type { Draft } from '../../../src/kube/api/machinery/resource.ts';
import { keyOf } from '../../../src/kube/client/store.ts';
import type { Chance } from '../../fuzz/chance.ts';
import type { Mirror } from '../mirror.ts';
import { create, NAMESPACES, remove, type Step } from '../steps.ts';
import { changeDevices, deviceClaimsOf, setUpDevices } from './devices.ts';
import { changeNodes, createNode, heartbeats } from './nodes.ts';
import { changeBoundPod, changePendingPod, podTemplate, startPod } from './pods.ts';
import { type IsValid, withRandomFields } from './random-fields.ts';
import { adoptEphemeral, boundEphemeral, changeStorage, setUpStorage, volumesOf } from './storage.ts';
import { changeOwners, createBudget, relabelNamespace } from './workloads.ts';
import { type Steps, World } from './world.ts';

const PODS = 40;
/** Each pending pod is retried after every step, so they are kept few. */
const MAX_PENDING = 2;

/** A new cluster, then pods and ordinary changes in turn. */
export async function* sequenceOf(
  chance: Chance,
  mirror: Mirror,
  schedulerName: string,
  isValid: IsValid,
): AsyncGenerator<Step, void> {
  const world = new World(chance, mirror);
  yield* setUp(world);
  const templates: Draft<Pod>[] = [];
  for (let i = 0; i < PODS; i++) {
    // Pods of one template are served from Skiff's cached rankings.
    const template =
      (chance.oneIn(2) && world.any(templates.slice(-3))) ||
      (await withRandomFields(world, podTemplate(world, world.namespace(), schedulerName), isValid));
    templates.push(template);
    yield* withKubelet(world, createPod(world, `p${i}`, template));
    const changes = mirror.pending.length > 0 ? chance.below(4) : Number(chance.oneIn(4));
    for (let left = changes; left > 0; left--) yield* withKubelet(world, change(world));
    for (const pod of mirror.pending)
      if (mirror.pending.length >= MAX_PENDING + Number(chance.oneIn(3)) || chance.oneIn(2)) yield* giveUp(world, pod);
  }
}

function* setUp(world: World): Steps {
  const { chance } = world;
  const count = chance.pick(world.has('priorities') ? [1, 2, 3, 3, 4, 5, 12] : [2, 3, 4, 6, 11, 16]);
  for (let i = 0; i < count; i++) yield createNode(world, `n${i}`);
  yield* heartbeats(world);
  if (world.has('namespaces')) for (const name of NAMESPACES) yield relabelNamespace(world, name);
  if (world.has('owners')) for (let i = 0; i < 6; i++) yield changeOwners(world);
  if (world.has('priorities')) for (let i = chance.below(4); i > 0; i--) yield* createBudget(world);
  if (world.has('volumes') || world.has('disks')) yield* setUpStorage(world);
  if (world.has('devices')) yield* setUpDevices(world);
}

/** A random field may be null. */
const hostPortsOf = ({ containers = [], initContainers, hostNetwork }: Draft<Pod['spec']> = {}): string[] =>
  [...containers, ...(initContainers ?? [])]
    .flatMap(({ ports }) => ports ?? [])
    .flatMap(({ hostIP, protocol, hostPort, containerPort }) =>
      hostPort || hostNetwork ? `${hostIP || '0.0.0.0'} ${protocol || 'TCP'} ${hostPort || containerPort}` : [],
    );

function* createPod(
  world: World,
  name: string,
  { metadata: { namespace = '', ...metadata } = {}, spec }: Draft<Pod>,
): Steps {
  const volumes = yield* volumesOf(world, namespace);
  const hasBoundEphemeral = world.has('volumes') && world.chance.oneIn(12);
  if (hasBoundEphemeral) volumes.push(yield* boundEphemeral(world, namespace, name));
  const resourceClaims = yield* deviceClaimsOf(world, namespace);
  // kube-scheduler frees a host port when the first of two pods leaves that were bound with it at one address.
  const hasFreePorts = ({ metadata: { name: node } }: Node) =>
    world.mirror
      .list(pods, (pod) => pod.spec.nodeName === node)
      .flatMap((pod) => hostPortsOf(pod.spec))
      .every((port) => !hostPortsOf(spec).includes(port));
  // A pod that bypasses the scheduler may overcommit its node.
  const node =
    world.chance.oneIn(25) && !spec?.schedulingGates ? world.any(world.mirror.list(nodes, hasFreePorts)) : undefined;
  const more = {
    ...(volumes.length > 0 && { volumes }),
    ...(resourceClaims.length > 0 && { resourceClaims }),
    nodeName: node?.metadata.name,
  };
  const step = create(pods, `${namespace}/${name}`, { metadata, spec: { ...spec, ...more } });
  yield node ? { ...step, title: 'create bound Pod' } : step;
  if (hasBoundEphemeral) yield adoptEphemeral(namespace, name);
}

/** Starts the pods that each step has bound, if start times matter, and usually ends the victims of a preemption. */
function* withKubelet(world: World, steps: Steps): Steps {
  // Victims without a start time tie, and kube-scheduler picks any of them. A random field may be a priority.
  const mayPreempt = world.has('priorities') || world.has('randomFields');
  const next = () => {
    const all = world.mirror.list(pods);
    const fresh = mayPreempt && all.find(({ spec, status }) => spec.nodeName && !status.startTime);
    if (fresh) return startPod(world, fresh);
    const victim = all.find(({ status }) => status.conditions?.some(({ type }) => type === 'DisruptionTarget'));
    return victim && !world.chance.oneIn(3) ? { ...remove(pods, keyOf(victim)), title: 'victim ends' } : undefined;
  };
  for (const step of steps) {
    yield step;
    for (let more = next(); more; more = next()) yield more;
  }
}

function* giveUp(world: World, pod: Pod): Steps {
  const isWaiting = world.mirror.pending.some((other) => keyOf(other) === keyOf(pod));
  const isSpared = pod.status.nominatedNodeName && world.chance.oneIn(2);
  if (isWaiting && !isSpared)
    yield* withKubelet(world, one({ ...remove(pods, keyOf(pod)), title: 'delete pending Pod' }));
}

function* one(step: Step): Steps {
  yield step;
}

/** Prefers changes of what a pending pod waits for. */
function change(world: World): Steps {
  const { pending } = world.mirror;
  const waits = (pattern: RegExp, has: (pod: Pod) => unknown = () => false) =>
    pending.some((pod) => has(pod) || pod.status.conditions?.some(({ message = '' }) => pattern.test(message)));
  const weighted: [number, () => Steps][] = [
    [4, () => changeBoundPod(world)],
    [3, () => changeNodes(world)],
    [waits(/gates/) ? 12 : pending.length, () => changePendingPod(world)],
    [world.has('namespaces') ? (waits(/affinity rules/) ? 6 : 1) : 0, () => one(relabelNamespace(world))],
    [world.has('owners') ? 1 : 0, () => one(changeOwners(world))],
    [waits(/volume|storage/i) ? 14 : Number(world.has('volumes')), () => changeStorage(world)],
    [
      waits(/allocate all|device/, ({ spec }) => spec.resourceClaims) ? 10 : Number(world.has('devices')),
      () => changeDevices(world),
    ],
  ];
  return world.chance.pick(weighted.flatMap(([weight, make]) => Array.from({ length: weight }, () => make)))();
}

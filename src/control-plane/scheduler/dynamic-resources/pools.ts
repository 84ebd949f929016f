import type { Node, NodeSelector } from '../../../kube/api/core/v1.gen.ts';
import { compileNodeSelector, type NodeMatcher } from '../../../kube/api/helpers/node-affinity.ts';
import type {
  CounterSet,
  Device,
  DeviceRequestAllocationResult,
  ResourceSlice,
} from '../../../kube/api/resource/v1.gen.ts';
import { compareInt64, maxInt64 } from '../../../kube/schema/json/int64.ts';
import { baselineMinor, type Minor } from '../../../lib/kubernetes-version.ts';
import { deviceName } from './allocated-devices.ts';

/** A device in a ResourceSlice, with its location. */
export interface PoolDevice {
  /** The unique `driver/pool/device`. */
  readonly name: string;
  readonly spec: Device;
  readonly pool: Pool;
  /** Its node, or the nodes that can reach it. Neither is set for all nodes. */
  readonly nodeName: string | undefined;
  readonly nodeSelector: NodeSelector | undefined;
  /** The calls to the driver that the kubelet omits for it. */
  readonly skipNodeOperations?: ResourceSlice['spec']['skipNodeOperations'];
}

/** The devices that a node can reach. */
export interface NodeDevices {
  /** Allocatable devices, in search order. */
  readonly devices: readonly PoolDevice[];
  /** Incomplete or invalid pools, in order. They block requests with allocationMode All. */
  readonly unusable: readonly UnusablePool[];
}

export interface UnusablePool {
  /** `driver/pool`. */
  readonly id: string;
  readonly why: 'being updated' | 'invalid';
}

/**
 * All ResourceSlices by pool. Only a pool's newest generation is used, once all its slices exist.
 * https://kubernetes.io/docs/concepts/scheduling-eviction/dynamic-resource-allocation/#resourceslice
 */
export class ResourcePools {
  readonly #pools = new Map<string, Pool>();
  /** Pools with node-local slices, by node name. A pool may be on several nodes. */
  readonly #local = new Map<string, Set<Pool>>();
  readonly #shared = new Set<Pool>();
  readonly #known = new WeakMap<Node, { readonly version: number; readonly devices: NodeDevices }>();
  /** Pools with devices that take CPU, memory or storage from their node. */
  readonly #usingNodes = new Set<Pool>();
  readonly #minor: Minor;
  #version = 0;

  constructor(minor = baselineMinor) {
    this.#minor = minor;
  }

  get hasNodeResources(): boolean {
    return this.#usingNodes.size > 0;
  }

  /** What an allocated device takes from its node. */
  nodeResourcesOf({ driver, pool, device }: DeviceRequestAllocationResult): Device['nodeAllocatableResources'] {
    return this.#pools.get(`${driver}/${pool}`)?.nodeResources.get(device);
  }

  set(slice: ResourceSlice): void {
    const { driver, pool } = slice.spec;
    const id = `${driver}/${pool.name}`;
    const known = this.#pools.get(id) ?? new Pool(driver, pool.name, this.#minor);
    this.#pools.set(id, known);
    known.set(slice);
    this.#file(known);
  }

  delete({ metadata, spec }: ResourceSlice): void {
    const pool = this.#pools.get(`${spec.driver}/${spec.pool.name}`);
    if (!pool) return;
    pool.delete(metadata.name);
    if (pool.isEmpty) this.#pools.delete(pool.id);
    this.#file(pool);
  }

  on(node: Node): NodeDevices {
    const known = this.#known.get(node);
    if (known?.version === this.#version) return known.devices;
    const devices = this.#scanNode(node);
    this.#known.set(node, { version: this.#version, devices });
    return devices;
  }

  #scanNode(node: Node): NodeDevices {
    const pools = [...(this.#local.get(node.metadata.name) ?? []), ...this.#shared].sort(byName);
    const devices: PoolDevice[] = [];
    /** Devices with binding conditions are tried last. */
    const conditional: PoolDevice[] = [];
    const unusable: UnusablePool[] = [];
    for (const pool of pools) {
      const near = pool.on(node);
      const own = typeof near === 'object' ? near.filter((device) => canSkip(node, device.skipNodeOperations)) : near;
      if (typeof own === 'string') unusable.push({ id: pool.id, why: own });
      else if (own) (own.some(({ spec }) => spec.bindingConditions) ? conditional : devices).push(...own);
    }
    return { devices: [...devices, ...conditional], unusable };
  }

  #file(pool: Pool): void {
    this.#version++;
    for (const name of pool.filed) {
      const local = this.#local.get(name);
      local?.delete(pool);
      if (local?.size === 0) this.#local.delete(name);
    }
    pool.filed = pool.nodeNames();
    for (const name of pool.filed) this.#local.set(name, (this.#local.get(name) ?? new Set()).add(pool));
    if (pool.isShared) this.#shared.add(pool);
    else this.#shared.delete(pool);
    if (pool.nodeResources.size > 0) this.#usingNodes.add(pool);
    else this.#usingNodes.delete(pool);
  }
}

/** An older kubelet would wait for a driver that the node need not have. */
export const canSkip = ({ status }: Node, operations: readonly string[] | undefined): boolean =>
  !operations?.length || !!status.declaredFeatures?.includes('DRAOptionalNodeOperations');

const byName = (a: Pool, b: Pool): number => compare(a.driver, b.driver) || compare(a.name, b.name);
const compare = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

/** A slice of the newest generation. */
interface SliceEntry {
  readonly reaches: NodeMatcher;
  readonly devices: readonly { readonly device: PoolDevice; readonly reaches: NodeMatcher }[];
  /** Its devices, if they all have the same node selection. */
  readonly together: readonly PoolDevice[] | undefined;
}

export class Pool {
  readonly driver: string;
  readonly name: string;
  readonly minor: Minor;
  /** The node names under which `ResourcePools` indexes it. */
  filed: readonly string[] = [];
  readonly #slices = new Map<string, ResourceSlice>();
  #contents: Contents | undefined;
  #nodeResources: ReadonlyMap<string, Device['nodeAllocatableResources']> | undefined;

  constructor(driver: string, name: string, minor: Minor) {
    this.minor = minor;
    this.driver = driver;
    this.name = name;
  }

  set(slice: ResourceSlice): void {
    this.#slices.set(slice.metadata.name, slice);
    this.#contents = undefined;
    if (this.#nodeResources?.size || slice.spec.devices?.some(usesNode)) this.#nodeResources = undefined;
  }

  delete(slice: string): void {
    this.#slices.delete(slice);
    this.#contents = undefined;
    if (this.#nodeResources?.size) this.#nodeResources = undefined;
  }

  /** By device name. A newer generation overrides an older one. */
  get nodeResources(): ReadonlyMap<string, Device['nodeAllocatableResources']> {
    this.#nodeResources ??= new Map(
      [...this.#slices.values()]
        .sort((a, b) => compareInt64(a.spec.pool.generation, b.spec.pool.generation))
        .flatMap(({ spec }) => spec.devices?.filter(usesNode) ?? [])
        .map((device) => [device.name, device.nodeAllocatableResources]),
    );
    return this.#nodeResources;
  }

  /** `driver/pool`. */
  get id(): string {
    return `${this.driver}/${this.name}`;
  }

  get isEmpty(): boolean {
    return this.#slices.size === 0;
  }

  nodeNames(): string[] {
    return [...new Set([...this.#slices.values()].flatMap(({ spec }) => spec.nodeName ?? []))];
  }

  /** Whether it has a slice that is not local to one node. */
  get isShared(): boolean {
    return [...this.#slices.values()].some(({ spec }) => !spec.nodeName);
  }

  get #now(): Contents {
    this.#contents ??= readSlices(this, [...this.#slices.values()]);
    return this.#contents;
  }

  /** The counter sets that device partitions share, by name. */
  get counters(): ReadonlyMap<string, CounterSet> {
    return this.#now.counters;
  }

  /** The devices that consume counters, on any node. */
  get consumers(): readonly PoolDevice[] {
    return this.#now.consumers;
  }

  /** Undefined if no slice of the pool is available on the node. */
  on(node: Node): readonly PoolDevice[] | UnusablePool['why'] | undefined {
    const { sliceEntries, isComplete, isValid } = this.#now;
    const near = sliceEntries.filter(({ reaches }) => reaches(node));
    if (near.length === 0) return undefined;
    if (!isComplete) return 'being updated';
    const [first, ...more] = near.map(
      ({ together, devices }) => together ?? devices.filter(({ reaches }) => reaches(node)).map(({ device }) => device),
    );
    const devices = more.length === 0 ? (first ?? []) : (first ?? []).concat(...more);
    return isValid && new Set(devices.map(({ name }) => name)).size === devices.length ? devices : 'invalid';
  }
}

const usesNode = (device: Device): boolean => device.nodeAllocatableResources !== undefined;

interface Contents {
  readonly isComplete: boolean;
  /** Whether every counter that devices consume is defined exactly once. */
  readonly isValid: boolean;
  readonly sliceEntries: readonly SliceEntry[];
  readonly counters: ReadonlyMap<string, CounterSet>;
  readonly consumers: readonly PoolDevice[];
}

function readSlices(pool: Pool, all: readonly ResourceSlice[]): Contents {
  const newest = all.map(({ spec }) => spec.pool.generation).reduce(maxInt64, 0);
  const slices = all
    .filter(({ spec }) => spec.pool.generation === newest)
    .sort((a, b) => compare(a.metadata.name, b.metadata.name));
  const sets = slices.flatMap(({ spec }) => spec.sharedCounters ?? []);
  const counters = new Map(sets.map((set) => [set.name, set]));
  const sliceEntries = slices.map((slice) => readDevices(pool, slice));
  const consumers = sliceEntries.flatMap(({ devices }) =>
    devices.filter(({ device }) => device.spec.consumesCounters?.length).map(({ device }) => device),
  );
  return {
    isComplete: slices.length === slices[0]?.spec.pool.resourceSliceCount,
    isValid: counters.size === sets.length && consumers.every((device) => hasCountersOf(counters, device)),
    sliceEntries,
    counters,
    consumers,
  };
}

function readDevices(pool: Pool, { spec }: ResourceSlice): SliceEntry {
  const isEach = spec.perDeviceNodeSelection ?? false;
  const reaches = nodeMatcher(spec);
  const devices = (spec.devices ?? []).map((device) => {
    const { nodeName, nodeSelector } = isEach ? device : spec;
    const name = deviceName({ driver: spec.driver, pool: spec.pool.name, device: device.name });
    return {
      device: { name, spec: device, pool, nodeName, nodeSelector, skipNodeOperations: spec.skipNodeOperations },
      reaches: isEach ? nodeMatcher(device) : reaches,
    };
  });
  return isEach
    ? { reaches: (node) => devices.some((device) => device.reaches(node)), devices, together: undefined }
    : { reaches, devices, together: devices.map(({ device }) => device) };
}

function nodeMatcher({
  nodeName,
  allNodes,
  nodeSelector,
}: Pick<Device, 'nodeName' | 'allNodes' | 'nodeSelector'>): NodeMatcher {
  if (nodeName) return (node) => node.metadata.name === nodeName;
  if (allNodes) return () => true;
  return nodeSelector ? compileNodeSelector(nodeSelector) : () => false;
}

const hasCountersOf = (counters: ReadonlyMap<string, CounterSet>, { spec }: PoolDevice): boolean =>
  (spec.consumesCounters ?? []).every(({ counterSet, counters: used }) => {
    const known = counters.get(counterSet)?.counters;
    return known !== undefined && Object.keys(used).every((name) => Object.hasOwn(known, name));
  });

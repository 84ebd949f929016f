import { join } from 'node:path';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { withExtraResources } from '../../../kube/api/helpers/extra-resources.ts';
import { podQosClass } from '../../../kube/api/helpers/pod-qos.ts';
import { podTotals } from '../../../kube/api/helpers/pod-resources.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { podUid } from '../container/pod.ts';
import type { CgroupFs } from './cgroup-fs.ts';
import { type CgroupDriver, cgroupfsDriver } from './driver.ts';
import { hasHugetlbController, hugePageLimits, hugePagePools } from './huge-pages.ts';
import { cpuQuota, cpuShares, podResources } from './resources.ts';
import type { GroupUsage } from './usage.ts';
import { type CgroupValues, weightOfShares } from './values.ts';

/** Guaranteed pods are directly in kubepods. */
const QOS_CGROUPS = ['', 'burstable', 'besteffort'];

/** Pod-level cgroup settings. Undefined means no limit. */
export interface PodLimits {
  /** cpu.shares of cgroups v1, also on v2. */
  readonly shares: number;
  /** Microseconds in each period of 100 ms. */
  readonly quota: number | undefined;
  /** Bytes. */
  readonly memory: number | undefined;
}

export function podLimits(pod: Pod): PodLimits {
  const { cpuRequest, cpuLimit, memoryLimit } = podResources(pod);
  return {
    shares: cpuShares(cpuRequest),
    quota: cpuLimit ? cpuQuota(cpuLimit).quota : undefined,
    memory: memoryLimit || undefined,
  };
}

/** Settings from the kubelet configuration that apply to every pod's cgroup. */
export interface PodCgroupPolicy {
  readonly swapBehavior?: string;
  readonly pids?: number;
}

/** The cgroups ROOT/kubepods/QOS_CLASS/podUID. The runtime creates one for each container in a pod's. */
export class PodCgroups {
  /** Whether the pod with this UID is throttled at its CPU limit. */
  usesQuota = (_uid: string) => true;
  /** Called when the cgroups above the pods' have been set up. */
  onSetUp = () => {};
  readonly #root: string;
  readonly #kubepods: string;
  readonly #fs: CgroupFs;
  readonly #driver: CgroupDriver;
  /** Under LimitedSwap only containers have a swap limit. */
  readonly #swap: 0 | undefined;
  readonly #pids: CgroupValues;
  /** CPU requests of burstable pods, in millicores. */
  readonly #burstable = new Map<string, number>();
  readonly #limits = new Map<string, PodLimits>();
  /** The allocatable CPU passed to the last successful `setUp`. */
  #milliCpu: number | undefined;
  #checking: Promise<string | undefined> | undefined;

  /** `root` is the node's own cgroup: "/skiff". */
  constructor(root: string, fs: CgroupFs, driver = cgroupfsDriver(fs), policy: PodCgroupPolicy = {}) {
    this.#pids = policy.pids ? { pids: policy.pids } : {};
    this.#swap = policy.swapBehavior === 'LimitedSwap' ? undefined : 0;
    this.#root = root;
    this.#kubepods = join(root, 'kubepods');
    this.#fs = fs;
    this.#driver = driver;
  }

  get isV2(): boolean {
    return this.#fs.unified;
  }

  /** The path of the cgroup that contains all pods. */
  get parent(): string {
    return this.#driver.path(this.#kubepods);
  }

  /** The path of a pod's cgroup, as the runtime takes it, or of one of its containers'. */
  path(pod: Pod, containerId = ''): string {
    const name = this.#name(pod);
    return containerId ? this.#driver.containerPath(name, containerId) : this.#driver.path(name);
  }

  /** Runs `setUp` if needed. Returns why pod cgroups cannot be created, or undefined. */
  check(milliCpu: number): Promise<string | undefined> {
    this.#checking ??= this.#check(milliCpu).finally(() => {
      this.#checking = undefined;
    });
    return this.#checking;
  }

  async #check(milliCpu: number): Promise<string | undefined> {
    try {
      await this.#fs.requireControllers();
      if (!this.#fs.exists(this.#driver.path(this.#kubepods)) || this.#milliCpu !== milliCpu)
        await this.setUp(milliCpu);
      return undefined;
    } catch (error) {
      return `cgroup setup failed: ${messageOf(error)}. The node needs a writable ${this.#fs.mount} with the cpu and memory controllers`;
    }
  }

  /** Creates the cgroups above the pods'. `milliCpu` is what pods may use of the node. */
  async setUp(milliCpu: number): Promise<void> {
    await this.#driver.create(this.#kubepods, { shares: cpuShares(milliCpu), swap: this.#swap });
    await this.#driver.create(join(this.#kubepods, 'burstable'), { shares: this.#burstableShares() });
    await this.#driver.create(join(this.#kubepods, 'besteffort'), { shares: cpuShares(0) });
    this.#milliCpu = milliCpu;
    this.onSetUp();
  }

  /** Sets limits on the kubepods cgroup, which contains all pods. */
  limitAll(values: CgroupValues): Promise<void> {
    return this.#driver.set(this.#kubepods, values);
  }

  /** Creates a pod's cgroup with its allocated limits. An existing one keeps its limits. */
  async create(pod: Pod): Promise<void> {
    if (!this.#fs.exists(this.path(pod))) {
      const limits = this.#enforced(pod, podLimits(pod));
      const hugePages = hugePageLimits(
        hasHugetlbController(this.#fs.mount) ? hugePagePools() : [],
        // Huge pages have equal requests and limits, and devices may add a size that no container has.
        { ...podTotals(pod.spec, 'limits'), ...podTotals(withExtraResources(pod).spec, 'requests') },
      );
      try {
        await this.#driver.create(this.#name(pod), { ...limits, ...this.#pids, swap: this.#swap, hugePages });
      } catch (error) {
        // Remove the partly created cgroup, or the next attempt would assume that its limits are set.
        await this.#driver.remove(this.#name(pod));
        throw error;
      }
      this.#limits.set(podUid(pod), limits);
    }
    await this.#count(pod);
  }

  /** The limits that a pod's cgroup has. */
  async current(pod: Pod): Promise<PodLimits> {
    const known = this.#limits.get(podUid(pod));
    if (known) return known;
    const desired = podLimits(pod);
    const read = await this.#fs.readLimits(this.path(pod));
    if (!read) return desired;
    // One cpu.weight stands for 26 values of cpu.shares.
    const isDesired = this.#fs.unified && weightOfShares(read.shares) === weightOfShares(desired.shares);
    const limits = { shares: isDesired ? desired.shares : read.shares, quota: read.quota, memory: read.memory };
    this.#limits.set(podUid(pod), limits);
    await this.#count(pod);
    return limits;
  }

  /** Changes the given limits of a pod. Rejects with the system's error. */
  async set(pod: Pod, wanted: Partial<PodLimits>): Promise<void> {
    const change = this.#enforced(pod, wanted);
    await this.#driver.set(this.#name(pod), change);
    const before = this.#limits.get(podUid(pod)) ?? podLimits(pod);
    this.#limits.set(podUid(pod), { ...before, ...change });
    await this.#count(pod);
  }

  /** Bytes of memory in use by a pod, or by one of its containers; undefined if not known. */
  memoryUsage(pod: Pod, container = ''): Promise<number | undefined> {
    return this.#fs.memoryUsage(this.path(pod, container));
  }

  /** The usage of a container (by runtime ID), a pod, or all pods; undefined if it has no cgroup. */
  usage(now: () => number, pod?: Pod, container = ''): Promise<GroupUsage | undefined> {
    return this.#fs.usage(pod ? this.path(pod, container) : this.#driver.path(this.#kubepods), now);
  }

  /** One of a container's processes. */
  async processOf(pod: Pod, container: string): Promise<number | undefined> {
    const path = this.path(pod, container);
    // Under systemd, crun keeps the processes in a child of the scope.
    return (await this.#fs.firstProcess(path)) ?? this.#fs.firstProcess(join(path, 'container'));
  }

  /** The number of OOM kills in the pod's containers whose cgroups have been removed. */
  async killsInRemovedCgroups(uid: string): Promise<number> {
    const paths = QOS_CGROUPS.map((qos) => this.#driver.path(join(this.#kubepods, qos, `pod${uid}`)));
    const path = paths.find((one) => this.#fs.exists(one));

    const total = path ? await this.#fs.oomKills(path) : 0;
    if (!path || total === 0) return 0;
    const children = await Promise.all((await this.#fs.list(path)).map((name) => this.#fs.oomKills(join(path, name))));
    return children.reduce((rest, kills) => Math.max(0, rest - kills), total);
  }

  /**
   * Kills what still runs of the given containers, or of all. A runtime that has lost its files reports a running container as
   * exited or not at all, and its successor would write to the same volumes. Rejects if a process survives.
   */
  async killLeftovers(pod: Pod, ids?: readonly string[]): Promise<void> {
    for (const name of await this.#fs.list(this.path(pod))) {
      const id = /[0-9a-f]{64}/.exec(name)?.[0];
      if (!id || (ids && !ids.includes(id)) || !(await this.processOf(pod, id))) continue;
      await this.#fs.remove(this.path(pod, id));
      const pid = await this.processOf(pod, id);
      if (pid) throw new Error(`process ${pid} of the earlier container ${id} has survived SIGKILL`);
    }
  }

  async remove(uid: string): Promise<void> {
    for (const qos of QOS_CGROUPS) await this.#driver.remove(join(this.#kubepods, qos, `pod${uid}`));
    this.#limits.delete(uid);
    if (this.#burstable.delete(uid)) await this.#shareBurstable();
  }

  /** UIDs of the pods that have a cgroup. */
  async pods(): Promise<string[]> {
    const children = await Promise.all(QOS_CGROUPS.map((qos) => this.#driver.children(join(this.#kubepods, qos))));
    return children.flat().flatMap((name) => (name.startsWith('pod') ? name.slice(3) : []));
  }

  /** Removes everything, once no pods are left. */
  tearDown(): Promise<void> {
    return this.#driver.remove(this.#root);
  }

  #enforced<T extends Partial<PodLimits>>(pod: Pod, limits: T): T {
    return this.usesQuota(podUid(pod)) ? limits : { ...limits, quota: undefined };
  }

  #name(pod: Pod): string {
    const qos = podQosClass(pod);
    return join(this.#kubepods, qos === 'Guaranteed' ? '' : qos.toLowerCase(), `pod${podUid(pod)}`);
  }

  /** The burstable cgroup's CPU shares are the sum of its pods' requests. */
  async #count(pod: Pod): Promise<void> {
    if (podQosClass(pod) !== 'Burstable') return;
    const { cpuRequest } = podResources(pod);
    if (this.#burstable.get(podUid(pod)) === cpuRequest) return;
    this.#burstable.set(podUid(pod), cpuRequest);
    await this.#shareBurstable();
  }

  #burstableShares(): number {
    return cpuShares([...this.#burstable.values()].reduce((sum, request) => sum + request, 0));
  }

  #shareBurstable(): Promise<void> {
    return this.#driver.set(join(this.#kubepods, 'burstable'), { shares: this.#burstableShares() });
  }
}

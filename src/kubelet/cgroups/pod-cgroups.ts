import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rmdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Pod } from '../../api/core/v1.gen.ts';
import { qosClass } from '../../api/pod-qos.ts';
import { isErrno } from '../../utils/errno.ts';
import type { Logger } from '../../utils/log.ts';
import { messageOf } from '../../utils/message-of.ts';
import { podUid } from '../container/pod.ts';
import { cpuQuota, cpuShares, podResources } from './resources.ts';
import { type GroupUsage, readGroupUsage } from './usage.ts';

const MOUNT = '/sys/fs/cgroup';
/** What cgroups v1 show where there is no limit is about this much, less a page. */
const UNLIMITED = 2 ** 62;
/** The controllers of version 1 in which the kubelet itself sets something. */
const CONTROLLERS = ['cpu', 'memory', 'pids'] as const;
const REQUIRED = ['cpu', 'memory'];

/** What is set for a pod as a whole; a limit that there is not is undefined. */
export interface PodLimits {
  /** cpu.shares of cgroups v1, also on v2. */
  readonly shares: number;
  /** Microseconds in each period of 100 ms. */
  readonly quota: number | undefined;
  /** Bytes. */
  readonly memory: number | undefined;
}

/** The amounts that a pod's own control group is to have. */
export function podLimits(pod: Pod): PodLimits {
  const { cpuRequest, cpuLimit, memoryLimit } = podResources(pod);
  return {
    shares: cpuShares(cpuRequest || cpuLimit || 0),
    quota: cpuLimit ? cpuQuota(cpuLimit).quota : undefined,
    memory: memoryLimit || undefined,
  };
}

/**
 * The tree of control groups: ROOT/kubepods for all pods, below it `burstable` and `besteffort`, below those (or
 * directly, for guaranteed pods) one for each pod, in which the runtime makes one for each container. Works on
 * cgroups v1 (also beside an empty v2) and v2.
 */
export class PodCgroups {
  readonly #root: string;
  readonly #mount: string;
  readonly #unified: boolean;
  readonly #log: Logger;
  /** CPU requests of burstable pods, in thousandths. */
  readonly #burstable = new Map<string, number>();
  readonly #limits = new Map<string, PodLimits>();
  /** Of the last successful `setUp`. */
  #milliCpu: number | undefined;

  /** `root` is a path of the cluster's own: "/skiff". */
  constructor(root: string, log: Logger, mount = MOUNT) {
    this.#root = root;
    this.#mount = mount;
    this.#unified = existsSync(join(mount, 'cgroup.controllers'));
    this.#log = log;
  }

  /** The path of a pod's control group, as the runtime takes it. */
  path(pod: Pod): string {
    const name = `pod${podUid(pod)}`;
    const qos = qosClass(pod.spec);
    const parent = join(this.#root, 'kubepods');
    return qos === 'Guaranteed' ? join(parent, name) : join(parent, qos.toLowerCase(), name);
  }

  /** Runs `setUp` where it is due, and returns why pods cannot get cgroups, if so. */
  async check(milliCpu: number): Promise<string | undefined> {
    try {
      await this.#requireControllers();
      const isThere = REQUIRED.every((name) => existsSync(this.#file(name, join(this.#root, 'kubepods'), '')));
      if (!isThere || this.#milliCpu !== milliCpu) await this.setUp(milliCpu);
      return undefined;
    } catch (error) {
      return `cgroup setup failed: ${messageOf(error)}. The node needs a writable ${this.#mount} with the cpu and memory controllers`;
    }
  }

  /** On cgroup v1 a missing hierarchy would turn into plain files that limit nothing. */
  async #requireControllers(): Promise<void> {
    const missing = this.#unified
      ? await missingFrom(join(this.#mount, 'cgroup.controllers'))
      : REQUIRED.filter((name) => !existsSync(this.#file(name, '', 'cgroup.procs')));
    if (missing.length > 0)
      throw new Error(`missing controllers: ${missing.join(', ')} (see the kernel parameter cgroup_enable=memory)`);
  }

  /** Makes the groups above the pods'. `milliCpu` is what pods may use of the node. */
  async setUp(milliCpu: number): Promise<void> {
    const parent = join(this.#root, 'kubepods');
    await this.#create(parent);
    await this.#setShares(parent, cpuShares(milliCpu));
    for (const qos of ['burstable', 'besteffort']) {
      await this.#create(join(parent, qos));
      await this.#setShares(join(parent, qos), cpuShares(0));
    }
    await this.#shareBurstable();
    await this.#disableSwap(parent);
    this.#milliCpu = milliCpu;
  }

  /** Makes a pod's group, with what the pod has been granted; one that is there keeps what it has. */
  async create(pod: Pod): Promise<void> {
    const path = this.path(pod);
    const exists = existsSync(this.#file('cpu', path, ''));
    try {
      await this.#create(path);
      await this.#disableSwap(path);
      if (!exists) await this.set(pod, podLimits(pod));
    } catch (error) {
      // The next attempt would take a half-made group for one that has its limits.
      if (!exists) await this.#removeTree(path);
      throw error;
    }
    await this.#count(pod);
  }

  /** What a pod's group has. */
  async current(pod: Pod): Promise<PodLimits> {
    const known = this.#limits.get(podUid(pod));
    if (known) return known;
    const limits = await this.#read(this.path(pod));
    if (limits) this.#limits.set(podUid(pod), limits);
    return limits ?? podLimits(pod);
  }

  /** Changes what is given of a pod's limits. Rejects with the system's error. */
  async set(pod: Pod, change: Partial<PodLimits>): Promise<void> {
    const path = this.path(pod);
    const write = (controller: string, file: string, value: string | number | undefined, none: string) =>
      writeFile(this.#file(controller, path, file), String(value ?? none));
    if (change.shares !== undefined) await this.#setShares(path, change.shares);
    if ('quota' in change) {
      const { period } = cpuQuota(0);
      if (this.#unified) {
        await write('', 'cpu.max', `${change.quota ?? 'max'} ${period}`, '');
      } else {
        await write('cpu', 'cpu.cfs_period_us', period, '');
        await write('cpu', 'cpu.cfs_quota_us', change.quota, '-1');
      }
    }
    if ('memory' in change) {
      if (this.#unified) await write('', 'memory.max', change.memory, 'max');
      else await write('memory', 'memory.limit_in_bytes', change.memory, '-1');
    }
    const before = this.#limits.get(podUid(pod)) ?? podLimits(pod);
    this.#limits.set(podUid(pod), { ...before, ...change });
    await this.#count(pod);
  }

  /** Bytes of memory in use by a pod, or by one of its containers; undefined: not known. */
  async memoryUsage(pod: Pod, container = ''): Promise<number | undefined> {
    const file = this.#unified ? 'memory.current' : 'memory.usage_in_bytes';
    const text = await readFile(this.#file('memory', join(this.path(pod), container), file), 'utf8').catch(() => '');
    return text.trim() ? Number(text) : undefined;
  }

  /** What a container uses, by the runtime's id, a pod, or all of them together; undefined: it is not there. */
  usage(now: () => number, pod?: Pod, container = ''): Promise<GroupUsage | undefined> {
    const path = pod ? join(this.path(pod), container) : join(this.#root, 'kubepods');
    return readGroupUsage(this.#mount, path, this.#unified, now);
  }

  /** One of a container's processes. */
  async processOf(pod: Pod, container: string): Promise<number | undefined> {
    const file = this.#file('memory', join(this.path(pod), container), 'cgroup.procs');
    const pid = Number.parseInt(await readFile(file, 'utf8').catch(() => ''), 10);
    return Number.isNaN(pid) ? undefined : pid;
  }

  /** Removes a pod's group from every hierarchy; the runtime may have used more than those set here. */
  async remove(uid: string): Promise<void> {
    const parent = join(this.#root, 'kubepods');
    for (const qos of ['', 'burstable', 'besteffort']) await this.#removeTree(join(parent, qos, `pod${uid}`));
    this.#limits.delete(uid);
    if (this.#burstable.delete(uid)) await this.#shareBurstable();
  }

  /** Pods that have a group. */
  async pods(): Promise<string[]> {
    const found: string[] = [];
    for (const qos of ['', 'burstable', 'besteffort']) {
      const dir = this.#file('memory', join(this.#root, 'kubepods', qos), '');
      for (const name of await readdir(dir).catch(() => [])) if (name.startsWith('pod')) found.push(name.slice(3));
    }
    return found;
  }

  /** Removes everything, once no pods are left. */
  async tearDown(): Promise<void> {
    await this.#removeTree(this.#root);
  }

  /** Counts a pod among those that share what its class gets. */
  async #count(pod: Pod): Promise<void> {
    if (qosClass(pod.spec) !== 'Burstable') return;
    const { cpuRequest } = podResources(pod);
    if (this.#burstable.get(podUid(pod)) === cpuRequest) return;
    this.#burstable.set(podUid(pod), cpuRequest);
    await this.#shareBurstable();
  }

  async #read(path: string): Promise<PodLimits | undefined> {
    const read = async (controller: string, file: string) =>
      (await readFile(this.#file(controller, path, file), 'utf8')).trim();
    try {
      if (this.#unified) {
        const weight = Number(await read('', 'cpu.weight'));
        const [quota = 'max'] = (await read('', 'cpu.max')).split(' ');
        const memory = await read('', 'memory.max');
        return {
          shares: Math.ceil(((weight - 1) * 262_142) / 9999) + 2,
          quota: quota === 'max' ? undefined : Number(quota),
          memory: memory === 'max' ? undefined : Number(memory),
        };
      }
      const quota = Number(await read('cpu', 'cpu.cfs_quota_us'));
      const memory = Number(await read('memory', 'memory.limit_in_bytes'));
      return {
        shares: Number(await read('cpu', 'cpu.shares')),
        quota: quota < 0 ? undefined : quota,
        memory: memory > UNLIMITED ? undefined : memory,
      };
    } catch {
      return undefined; // not there, or not yet
    }
  }

  #file(controller: string, path: string, file: string): string {
    return join(this.#mount, this.#unified ? '' : controller, path, file);
  }

  async #shareBurstable(): Promise<void> {
    let sum = 0;
    for (const request of this.#burstable.values()) sum += request;
    await this.#setShares(join(this.#root, 'kubepods', 'burstable'), cpuShares(sum));
  }

  async #create(path: string): Promise<void> {
    if (!this.#unified) {
      for (const controller of CONTROLLERS) await mkdir(this.#file(controller, path, ''), { recursive: true });
      return;
    }
    // A controller reaches a group only where every group above it hands it down.
    let dir = this.#mount;
    for (const part of path.split('/').filter(Boolean)) {
      await this.#enableControllers(dir);
      dir = join(dir, part);
      await mkdir(dir, { recursive: true });
    }
    await this.#enableControllers(dir);
  }

  async #enableControllers(dir: string): Promise<void> {
    const available = (await readFile(join(dir, 'cgroup.controllers'), 'utf8')).trim().split(' ');
    const wanted = ['cpu', 'cpuset', 'memory', 'pids', 'io'].filter((c) => available.includes(c));
    const file = join(dir, 'cgroup.subtree_control');
    await writeFile(file, wanted.map((c) => `+${c}`).join(' ')).catch(async (error: unknown) => {
      if ((await missingFrom(file)).length === 0) return;
      const why = isErrno(error, 'EBUSY') ? 'it has processes; move them to a child cgroup' : messageOf(error);
      throw new Error(`cannot enable controllers in ${dir}: ${why}`);
    });
  }

  /** Kubernetes' NoSwap behaviour; containers inherit it. Kernels without swap accounting lack the file. */
  async #disableSwap(path: string): Promise<void> {
    const file = this.#unified ? 'memory.swap.max' : 'memory.swappiness';
    if (existsSync(this.#file('memory', path, file))) await this.#write('memory', path, file, '0');
  }

  #setShares(path: string, shares: number): Promise<void> {
    if (!this.#unified) return this.#write('cpu', path, 'cpu.shares', String(shares));
    // The range of cpu.shares mapped onto that of cpu.weight, as runc does.
    const weight = Math.floor(1 + ((shares - 2) * 9999) / 262_142);
    return this.#write('', path, 'cpu.weight', String(weight));
  }

  async #write(controller: string, path: string, file: string, value: string): Promise<void> {
    const full = this.#file(controller, path, file);
    await writeFile(full, value).catch((error: unknown) =>
      this.#log.warn({ err: error, file: full, value }, 'cannot set a cgroup value'),
    );
  }

  async #removeTree(path: string): Promise<void> {
    const mounts = this.#unified ? [''] : await readdir(this.#mount);
    for (const mount of mounts) await removeGroup(join(this.#mount, mount, path), this.#log);
  }
}

/** The required controllers that a cgroup v2 list lacks. */
async function missingFrom(file: string): Promise<string[]> {
  const listed = (await readFile(file, 'utf8')).trim().split(' ');
  return REQUIRED.filter((name) => !listed.includes(name));
}

/** Control groups are removed from the leaves; their files go with them. */
async function removeGroup(dir: string, log: Logger): Promise<void> {
  const entries = await readdir(dir, { withFileTypes: true }).catch(() => undefined);
  if (!entries) return;
  for (const entry of entries) if (entry.isDirectory()) await removeGroup(join(dir, entry.name), log);
  await rmdir(dir).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') log.warn({ err: error, dir }, 'cannot remove a cgroup');
  });
}

import { deepEqual } from '../../../src/kube/schema/json/equal.ts';
import { allocatableMemory, type Machine } from '../machine.ts';
import { type Context, either, is, type KnownDifference, listOf } from './rules.ts';

const differIn =
  (trait: keyof Machine) =>
  ({ machines }: Context) =>
    !deepEqual(machines.peer[trait], machines.skiff[trait]);
const hasCgroupV2 = ({ paths }: Machine) => paths.includes('/sys/fs/cgroup/cgroup.controllers');

const sizeOption = (machine: Machine) => `size=${allocatableMemory(machine) / 1024}k`;
/** A mount's type, "ro" or "rw", and propagation. */
const essentials = (mount = '') => mount.replace(/,[\w,]+| size=\w+/g, '');

/** The files of cgroup v2, each with its counterpart in v1 and the values that correspond to one there. */
const cgroupFiles: readonly (readonly [v2: string, v1: string, convert: (value: number) => unknown[]])[] = [
  ['memory.max', 'memory.limit_in_bytes', (bytes) => [bytes > 2 ** 62 ? 'max' : bytes]],
  // Without a limit, the pod's cgroup forbids swap. A kernel without swap lacks the file.
  ['memory.swap.max', 'memory.memsw.limit_in_bytes', (bytes) => [bytes > 2 ** 62 ? 'max' : 0, undefined]],
  ['cpu.max', 'cpu.cfs_quota_us', (quota) => [`${quota < 0 ? 'max' : quota} 100000`]],
  // Newer OCI runtimes use the second formula.
  [
    'cpu.weight',
    'cpu.shares',
    (shares) => [
      Math.floor(1 + ((shares - 2) * 9999) / 262_142),
      Math.ceil(10 ** (((Math.log2(shares) - 1) * (Math.log2(shares) + 126)) / 612)),
    ],
  ],
];

/** For a recording from another machine: each rule derives Skiff's value from the recorded one, or from its machine. */
export const otherMachine: readonly KnownDifference[] = [
  {
    reason: "The size of a tmpfs without a limit, and a Burstable pod's OOM score, follow the machine's memory",
    when: differIn('memory'),
    matches: ({ fact, peer = '', skiff }, { machines }) => {
      if (/^inside \S+ mount /.test(fact))
        return skiff === peer.replace(sizeOption(machines.peer), sizeOption(machines.skiff));
      // The score is 1000 less the whole thousandths of the memory that are requested, and at most 999.
      const share = 1000 - Number(peer);
      const score = (of: number) => 1000 - Math.max(1, Math.trunc((of * machines.peer.memory) / machines.skiff.memory));
      const isBurstable = /(\.oomScoreAdj| kernel oom_score_adj)$/.test(fact) && share > 0 && share < 998;
      return isBurstable && Number(skiff) >= score(share + 1) && Number(skiff) <= score(share > 1 ? share : 0);
    },
  },
  {
    reason: 'A container inherits its ulimits, its lowest OOM score and a seccomp filter from the machine',
    when: ({ machines }) => !deepEqual(machines.peer, machines.skiff),
    matches: ({ fact, peer, skiff = '' }, { machines: { skiff: machine } }) => {
      const name = /^inside \S+ (?:process|kernel) (.*)/.exec(fact)?.[1] ?? '';
      if (name === 'Seccomp') return machine.hasSeccompFilter && skiff === '2';
      if (name === 'oom_score_adj')
        return skiff === String(machine.oomScore) && (peer === '0' || Number(peer) < machine.oomScore);
      // Runtimes differ in whether they raise the soft limit.
      return name.startsWith('Max ') && new RegExp(`^(\\d+|unlimited) +${machine.hardLimits[name]} `).test(skiff);
    },
  },
  {
    reason: "Volumes on the disk have the type and options of the machine's file system",
    when: differIn('disk'),
    matches: ({ fact, peer = '', skiff }, { machines }) =>
      /^inside \S+ mount /.test(fact) &&
      peer.startsWith(`${machines.peer.disk.type} `) &&
      essentials(skiff) === essentials(peer.replace(machines.peer.disk.type, machines.skiff.disk.type)),
  },
  {
    reason: 'Only the paths that a kernel has are masked or mounted',
    when: differIn('paths'),
    matches: ({ fact, peer, skiff }, { machines }) => {
      const isThermal = (path: unknown) => String(path).endsWith('/thermal_throttle');
      const { paths } = machines.skiff;
      if (fact.endsWith('.maskedPaths') && peer)
        return (
          skiff ===
          JSON.stringify([...listOf(peer).filter((path) => !isThermal(path)), ...paths.filter(isThermal)].sort())
        );
      if (/^inside \S+ kernel memory\.memsw\./.test(fact))
        return !skiff && !hasCgroupV2(machines.skiff) && !paths.some((path) => path.includes('memsw'));
      const path = /^inside \S+ mount (\/(?:proc|sys)\/.*)/.exec(fact)?.[1];
      if (!path) return false;
      // Machines group and name the hierarchies differently.
      if (path.startsWith('/sys/fs/cgroup')) return /^(cgroup2? ro,|$)/.test(skiff ?? '');
      if (!paths.includes(path)) return !skiff && machines.peer.paths.includes(path);
      return !machines.peer.paths.includes(path) && /^((dev)?tmpfs |proc ro,)/.test(skiff ?? '');
    },
  },
  {
    reason: 'Cgroup v2 has the same limits in other files, and an OOM kill there ends the whole container',
    when: ({ machines }) => hasCgroupV2(machines.skiff) && !hasCgroupV2(machines.peer),
    matches: either(
      is(/^(inside \S+ kernel |(Create|Update)Container\w* \S+\.unified\.)memory\.oom\.group$/, undefined, '1'),
      ({ fact }, { peer, skiff }) => {
        const [, place, file] = /^(cgroup\.|inside \S+ kernel )(.*)/.exec(fact) ?? [];
        return cgroupFiles.some(
          ([v2, v1, convert]) =>
            (file === v2 || (file === v1 && !(fact in skiff))) &&
            convert(Number(peer[place + v1]))
              .map(String)
              .includes(String(skiff[place + v2])),
        );
      },
    ),
  },
  {
    reason:
      "Other kernels and runtimes have other options for their own mounts, other huge pages, and report a container's user",
    when: differIn('versions'),
    matches: either(
      ({ fact, peer, skiff }) =>
        /^inside \S+ mount \/((proc|sys)(\/.*)?|dev(\/pts|\/mqueue)?|etc\/hostname|etc\/resolv\.conf)?$/.test(fact) &&
        essentials(peer) === essentials(skiff),
      is(/^inside \S+ mount \/(proc|sys)\//, /^(dev)?tmpfs /, /^(dev)?tmpfs /),
      is(/\.hugepageLimits\[\w+\]\.limit$/, undefined, '0'),
      ({ fact, peer, skiff = '' }, context) => {
        const [, name, field] = /^status\.\w+\[(.+)\]\.user\.linux\.(uid|gid|supplementalGroups)$/.exec(fact) ?? [];
        const seen =
          context.skiff[`inside ${name}#0 process ${field === 'uid' ? 'Uid' : field === 'gid' ? 'Gid' : 'Groups'}`];
        const ids = (text: string) => [...new Set(text.match(/\d+/g))].sort().join();
        // A silent container does not say who it is.
        return !!name && !peer && /^\[?[\d,]+\]?$/.test(skiff) && (seen === undefined || ids(seen) === ids(skiff));
      },
    ),
  },
];

import { beforeAll, describe, expect, it } from 'vitest';
import type { KubeObject } from '../../src/kube/api/machinery/resource.ts';
import { eventually } from '../support/eventually.ts';
import type { BorrowCluster } from '../support/hosts/shared-cluster.ts';
import type { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';
import { podManifest } from '../support/hosts/workloads/image-pods.ts';

/** One container's `[request, limit]` per resource; undefined if unset. */
interface Amounts {
  readonly cpu?: readonly [string?, string?];
  readonly memory?: readonly [string?, string?];
}

const both = (amount: string) => [amount, amount] as const;
const guaranteed = (cpu: string, memory: string): Amounts => ({ cpu: both(cpu), memory: both(memory) });

const resources = ({ cpu = [], memory = [] }: Amounts) => {
  const list = (index: 0 | 1) =>
    Object.fromEntries(Object.entries({ cpu: cpu[index], memory: memory[index] }).filter(([, amount]) => amount));
  const [requests, limits] = [list(0), list(1)];
  return {
    ...(Object.keys(requests).length > 0 && { requests }),
    ...(Object.keys(limits).length > 0 && { limits }),
  };
};

const containers = (amounts: readonly Amounts[]) =>
  amounts.map((each, index) => ({ name: `c${index + 1}`, resources: resources(each) }));

/** Prints a container's cgroup v1 or v2 limits: the CPU quota in µs per 100 ms, then memory in bytes. */
const limitsOfKernel = `cat /sys/fs/cgroup/cpu.max /sys/fs/cgroup/cpu/cpu.cfs_quota_us 2>/dev/null | cut -d' ' -f1
  cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2>/dev/null; true`;

const kernelLimits = ({ cpu, memory }: Amounts) => [
  cpu?.[1] ? String(Math.max(1000, Number.parseInt(cpu[1], 10) * 100)) : expect.stringMatching(/^(max|-1)$/),
  memory?.[1] ? String(Number.parseInt(memory[1], 10) * 2 ** 20) : expect.stringMatching(/^(max|9223372036854771712)$/),
];

interface Pod extends KubeObject {
  readonly spec: { readonly containers: readonly { readonly name: string; readonly resources: object }[] };
  readonly status: {
    readonly observedGeneration: number;
    readonly conditions: readonly { readonly type: string }[];
    readonly containerStatuses: readonly { readonly containerID: string }[];
  };
}

export function podResizeSuite(borrow: BorrowCluster): void {
  let cluster: SkiffCluster;
  const get = async (name: string, ...flags: string[]): Promise<Pod> =>
    JSON.parse(await cluster.kubectl(['get', 'pod', name, '-o', 'json', ...flags]));

  const create = async (name: string, amounts: readonly Amounts[]): Promise<Pod> => {
    const rest = { image: busyboxImageName, command: ['sleep', '1000'] };
    await cluster.apply(
      podManifest(name, {}, { containers: containers(amounts).map((container) => ({ ...container, ...rest })) }),
    );
    await cluster.kubectl(['wait', '--for=condition=Ready', `pod/${name}`, '--timeout=60s']);
    return await get(name);
  };

  const resize = (name: string, to: readonly Amounts[]) => {
    const patch = JSON.stringify({ spec: { containers: containers(to) } });
    return cluster.kubectl(['patch', 'pod', name, '--subresource=resize', '--patch', patch]);
  };

  /** Waits until the containers of `before` run with the new resources, and returns the pod. */
  const resized = async (before: Pod, to: readonly Amounts[]): Promise<Pod> => {
    const { name } = before.metadata as { name: string };
    const pod = await eventually(async () => {
      const now = await get(name);
      expect(now.status.observedGeneration).toBe(now.metadata.generation);
      expect(now.status.conditions.filter(({ type }) => type.startsWith('PodResize'))).toEqual([]);
      return now;
    });
    expect(pod.spec.containers.map(({ name, resources }) => ({ name, resources }))).toEqual(containers(to));
    expect(pod.status.containerStatuses).toMatchObject(
      to.map((amounts, index) => ({
        containerID: before.status.containerStatuses[index]?.containerID,
        restartCount: 0,
        resources: resources(amounts),
      })),
    );
    for (const [index, amounts] of to.entries()) {
      const command = ['exec', name, '-c', `c${index + 1}`, '--', 'sh', '-c', limitsOfKernel];
      expect((await cluster.kubectl(command)).trim().split('\n'), `c${index + 1}`).toEqual(kernelLimits(amounts));
    }
    return pod;
  };

  beforeAll(async () => {
    cluster = await borrow();
  });

  describe('guaranteed pods with multiple containers', () => {
    const from = [guaranteed('100m', '35Mi'), guaranteed('110m', '37Mi'), guaranteed('120m', '39Mi')];
    it.each([
      [
        '3 containers - increase cpu & mem on c1, c2, decrease cpu & mem on c3 - net increase',
        'net-increase',
        [guaranteed('125m', '40Mi'), guaranteed('135m', '42Mi'), guaranteed('95m', '34Mi')],
      ],
      [
        '3 containers - increase cpu & mem on c1, decrease cpu & mem on c2, c3 - net decrease',
        'net-decrease',
        [guaranteed('125m', '40Mi'), guaranteed('85m', '32Mi'), guaranteed('95m', '34Mi')],
      ],
      [
        '3 containers - increase: CPU (c1,c3), memory (c2, c3) ; decrease: CPU (c2)',
        'various',
        [guaranteed('125m', '35Mi'), guaranteed('85m', '42Mi'), guaranteed('145m', '44Mi')],
      ],
    ])('%s', async (_, name, to) => {
      const pod = await create(name, from);
      await resize(name, to);
      await resized(pod, to);
      await resize(name, from);
      await resized(pod, from);
    });
  });

  it('burstable pods - extended 6 containers - various operations performed (including adding limits and requests)', async () => {
    const pod = await create('burstable', [
      {},
      {},
      {},
      { cpu: ['100m'] },
      { memory: ['35Mi'] },
      { cpu: ['100m', '150m'], memory: ['35Mi', '45Mi'] },
    ]);
    const to: Amounts[] = [
      { cpu: ['125m', '175m'] },
      { memory: ['30Mi', '50Mi'] },
      { cpu: ['100m'], memory: ['30Mi'] },
      { cpu: ['75m'], memory: ['35Mi'] },
      { cpu: ['100m'], memory: ['40Mi'] },
      { cpu: ['75m', '200m'], memory: ['40Mi', '55Mi'] },
    ];
    await resize('burstable', to);
    await resized(pod, to);
  });

  it('burstable pods - extended resize with equivalents', async () => {
    const pod = await create('equivalents', [{ cpu: ['2m', '10m'] }]);
    await resize('equivalents', [{ cpu: ['1m', '5m'] }]);
    await resized(pod, [{ cpu: ['1m', '5m'] }]);
    expect(await cluster.kubectl(['events', '--for=pod/equivalents'])).toMatch(/Normal +ResizeCompleted/);
  });

  describe('features that the node declares', () => {
    const shell = (name: string, script: string) => ({
      name,
      image: busyboxImageName,
      command: ['sh', '-c', script],
      volumeMounts: [{ name: 'data', mountPath: '/data' }],
    });
    const apply = (name: string, spec: object) =>
      cluster.apply(podManifest(name, {}, { volumes: [{ name: 'data', emptyDir: {} }], ...spec }));
    const exec = async (name: string, script: string) =>
      (await cluster.kubectl(['exec', name, '-c', 'c1', '--', 'sh', '-c', script])).trim().split('\n');
    const sleeper = shell('c1', 'sleep 1000');

    it.each([
      ['pod-level', (amounts: Amounts) => ({ resources: resources(amounts), containers: [sleeper] })],
      [
        'init-container',
        (amounts: Amounts) => ({
          initContainers: [{ ...sleeper, resources: resources(amounts) }],
          containers: [shell('c2', 'true')],
        }),
      ],
    ])('%s resources are resized', async (name, spec) => {
      const [from, to] = [guaranteed('100m', '35Mi'), guaranteed('150m', '45Mi')];
      await apply(name, spec(from));
      await eventually(async () => expect(await exec(name, limitsOfKernel)).toEqual(kernelLimits(from)));
      await cluster.kubectl([
        'patch',
        'pod',
        name,
        '--subresource=resize',
        '--patch',
        JSON.stringify({ spec: spec(to) }),
      ]);
      await eventually(async () => expect(await exec(name, limitsOfKernel)).toEqual(kernelLimits(to)));
      await cluster.kubectl(['delete', 'pod', name]);
    });

    it('a rule restarts all containers, with the same address and volumes', async () => {
      const name = 'restart-all';
      const trigger = {
        ...shell('c2', 'test -e /data/once && exec sleep 1000; touch /data/once; exit 42'),
        restartPolicy: 'Never',
        restartPolicyRules: [{ action: 'RestartAllContainers', exitCodes: { operator: 'In', values: [42] } }],
      };
      await apply(name, {
        restartPolicy: 'Never',
        initContainers: [shell('init', 'hostname -i >> /data/runs')],
        containers: [sleeper, trigger],
      });
      const again = { ready: true, restartCount: 1, lastState: { terminated: { reason: 'RestartingAllContainers' } } };
      await eventually(async () =>
        expect((await get(name)).status).toMatchObject({
          phase: 'Running',
          initContainerStatuses: [again],
          containerStatuses: [again, again],
        }),
      );
      const address = await cluster.kubectl(['get', 'pod', name, '-o', 'jsonpath={.status.podIP}']);
      expect(await exec(name, 'cat /data/runs')).toEqual([address, address]);
    });
  });

  it('resize pod via the replace endpoint', async () => {
    const pod = await create('replaced', [guaranteed('100m', '35Mi')]);
    const [container] = pod.spec.containers;
    const to = [guaranteed('125m', '40Mi')];
    const desired = { ...pod, spec: { ...pod.spec, containers: [{ ...container, ...containers(to)[0] }] } };
    await cluster.kubectl(['replace', '--subresource=resize', '-f', '-'], JSON.stringify(desired));
    const replaced = await resized(pod, to);
    expect(await get('replaced', '--subresource=resize')).toEqual(replaced);
  });
}

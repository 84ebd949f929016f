import { execFileSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { findProgram } from '../../src/lib/process/find-program.ts';
import { clusterPaths } from '../../src/machine/state/data-dir/paths.ts';
import { eventually } from '../support/eventually.ts';
import { unpackContainerd } from '../support/hosts/programs/containerd-packages.ts';
import { whyNoContainers, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { busyboxImage, busyboxImageName as image } from '../support/hosts/workloads/busybox-image.ts';
import { createPod } from '../support/hosts/workloads/image-pods.ts';

const skip = whyNoContainers() ?? whyNoKubectl() ?? whyNoProgram('apt-get', 'micromamba', 'crun', 'losetup');

let cluster: SkiffCluster;
let dir: string;
const mountOf = (volume: object, mount: object = {}) =>
  [{ volumeMounts: [{ name: 'v', mountPath: '/v', ...mount }] }, { volumes: [{ name: 'v', ...volume }] }] as const;

async function podStats(pod: string) {
  const { pods } = JSON.parse(await cluster.kubectl('get --raw /api/v1/nodes/node-a/proxy/stats/summary'));
  return pods.find(({ podRef }: { podRef: { name: string } }) => podRef.name === pod);
}

async function run(name: string, container: object, spec: object) {
  await createPod(cluster, name, { image, ...container }, spec);
  await cluster.kubectl(`wait pod/${name} --for=condition=Ready --timeout=60s`).catch(async () => {
    throw new Error(await cluster.kubectl(`events --for pod/${name}`));
  });
}

/** `programs` returns the directories that go first on the node's PATH. */
function startNode(programs: () => string[]) {
  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), 'skiff-pod-fields-'));
    cluster = await SkiffCluster.create('fields');
    cluster.env.PATH = [...programs(), process.env.PATH].join(':');
    await cluster.up();
    for (const handler of ['crun', 'other'])
      await cluster.apply({ apiVersion: 'node.k8s.io/v1', kind: 'RuntimeClass', metadata: { name: handler }, handler });
  }, 600_000);
  afterAll(async () => {
    await cluster.skiff('down', '--timeout=5s');
    const leftovers = await cluster.leftovers();
    await cluster.remove();
    rmSync(dir, { recursive: true });
    expect(leftovers).toEqual([]);
  }, 120_000);
}

/** crun refuses a hybrid host whose cgroup v2 part has a controller, so this one does not see that part. */
function wrapCrun(crun: string): string {
  const hide = '[ -d /sys/fs/cgroup/unified ] && umount /sys/fs/cgroup/unified';
  const script = `#!/bin/sh\necho "$@" >>${dir}/crun.log\nexec unshare --mount --propagation slave sh -c '${hide}; exec "$0" "$@"' ${crun} "$@"\n`;
  mkdirSync(join(dir, 'bin'));
  writeFileSync(join(dir, 'bin/crun'), script, { mode: 0o755 });
  return join(dir, 'bin');
}

/** A directory with a file system mounted below it. */
function nestedMount(): string {
  const top = mkdtempSync(join(dir, 'nested-'));
  mkdirSync(join(top, 'sub'));
  execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', join(top, 'sub')]);
  onTestFinished(() => void execFileSync('umount', [join(top, 'sub')]));
  return top;
}

async function localClaim(name: string, spec: object) {
  const common = { accessModes: ['ReadWriteOnce'], storageClassName: '' };
  const nodeSelectorTerms = [{ matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'Exists' }] }];
  const volume = {
    ...common,
    capacity: { storage: '1Mi' },
    nodeAffinity: { required: { nodeSelectorTerms } },
    ...spec,
  };
  const claim = { ...common, volumeName: name, resources: { requests: { storage: '1Mi' } } };
  await cluster.apply({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec: volume });
  await cluster.apply({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name }, spec: claim });
  return mountOf({ persistentVolumeClaim: { claimName: name } });
}

describe.skipIf(skip)("Debian 12's containerd 1.6 and crun", () => {
  startNode(() => {
    const programs = unpackContainerd('bookworm', dir);
    symlinkSync('containerd-shim-runc-v2', join(programs, 'containerd-shim-other-v2'));
    return [wrapCrun(findProgram('crun') ?? ''), programs];
  });

  it('runs a RuntimeClass with its handler', async () => {
    await run('crun', {}, { runtimeClassName: 'crun' });
    const id = (await cluster.field('pod/crun', '..containerID')).replace('containerd://', '');
    expect(readFileSync(join(dir, 'crun.log'), 'utf8')).toMatch(new RegExp(` create .*${id}`));
    expect(await cluster.exec('crun', 'echo up')).toBe('up\n');
    expect(await cluster.field('node/node-a', '.status.runtimeHandlers[*].name')).toMatch(/ crun .*runc/);
  });

  it('finds an installed shim', async () => {
    await run('other', {}, { runtimeClassName: 'other' });
    const { socket } = clusterPaths(cluster.dataDir).containerd;
    const id = (await cluster.field('pod/other', '..containerID')).replace('containerd://', '');
    const { stdout } = await cluster.namespace.run('ctr', ['-a', socket, '-n', 'k8s.io', 'containers', 'info', id]);
    expect(JSON.parse(stdout).Runtime.Name).toBe('io.containerd.other.v2');
  });

  it('warns about a read-only mount whose submounts a handler would leave writable', async () => {
    const [mounts, volumes] = mountOf({ hostPath: { path: nestedMount() } }, { readOnly: true });
    await run('submounts', mounts, { ...volumes, runtimeClassName: 'other' });
    await eventually(async () =>
      expect(await cluster.kubectl('describe pod/submounts')).toContain('SubmountsWritable'),
    );
    await cluster.kubectl('delete pod/submounts');
  });

  it('refuses what this runtime would ignore', async () => {
    const [mounts, volumes] = mountOf({ emptyDir: {} }, { readOnly: true, recursiveReadOnly: 'Enabled' });
    await createPod(cluster, 'a', { image }, { hostUsers: false });
    await createPod(cluster, 'b', { image, ...mounts }, { ...volumes, runtimeClassName: 'other' });
    await createPod(cluster, 'c', { image }, { securityContext: { supplementalGroupsPolicy: 'Strict' } });
    await cluster.kubectl('wait pods a b c --for=jsonpath={.status.phase}=Failed');
    expect(await cluster.field('pods a b c', '.items[*].status.reason')).toBe(
      'UserNamespacesNotSupported RecursiveReadOnlyNotSupported SupplementalGroupsPolicyNotSupported',
    );
  });

  it('formats a local block device once, and mounts it with its options', async () => {
    const file = join(dir, 'disk');
    writeFileSync(file, '');
    truncateSync(file, 16 << 20);
    const path = execFileSync('losetup', ['--find', '--show', file], { encoding: 'utf8' }).trim();
    onTestFinished(() => void execFileSync('losetup', ['--detach', path]));
    const [mounts, volumes] = await localClaim('disk', { local: { path }, mountOptions: ['noatime', 'commit=17'] });
    const unmounted = async (pod: string) => {
      await cluster.kubectl(`delete pod/${pod}`);
      await eventually(async () => expect(readFileSync('/proc/mounts', 'utf8').includes(`${path} `)).toBe(false));
    };
    await run('first', mounts, { ...volumes, securityContext: { runAsUser: 5, fsGroup: 6 } });
    expect(await cluster.exec('first', 'echo kept >/v/file; grep " /v " /proc/mounts')).toMatch(
      /ext4 .*noatime.*commit=17/,
    );
    await eventually(async () => {
      const usage = (await podStats('first')).volume.find(({ name }: { name: string }) => name === 'v');
      expect(usage.capacityBytes).toBeLessThan(16 << 20);
    });
    await unmounted('first');
    await run('second', mounts, volumes);
    expect(await cluster.exec('second', 'cat /v/file; stat -c %u:%g /v/file')).toBe('kept\n5:6\n');
    await unmounted('second');
  });

  it('applies mount options to a local directory', async () => {
    const path = mkdtempSync(join(dir, 'local-'));
    const [mounts, volumes] = await localClaim('directory', { local: { path }, mountOptions: ['noexec'] });
    await run('noexec', mounts, volumes);
    await expect(cluster.exec('noexec', 'cp /bin/busybox /v/true && /v/true')).rejects.toThrow('Permission denied');
    await eventually(async () =>
      expect(await cluster.kubectl('events --for pod/noexec')).toContain('MountOptionsNotEnforced'),
    );
    await cluster.kubectl('delete pod/noexec');
    expect(statSync(join(path, 'true')).size).toBeGreaterThan(0);
  });

  it("advertises the host's huge pages and mounts what a pod requests", async () => {
    const pool = '/sys/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages';
    const before = Number(readFileSync(pool, 'utf8'));
    writeFileSync(pool, String(before + 4));
    onTestFinished(() => writeFileSync(pool, String(before)));
    await eventually(async () =>
      expect(await cluster.field('node/node-a', '.status.allocatable.hugepages-2Mi')).not.toBe('0'),
    );
    const [mounts, volumes] = mountOf({ emptyDir: { medium: 'HugePages-2Mi' } });
    await run('huge', { ...mounts, resources: { limits: { memory: '64Mi', 'hugepages-2Mi': '4Mi' } } }, volumes);
    expect(await cluster.exec('huge', 'fallocate -l 4194304 /v/a; grep " /v " /proc/mounts')).toMatch(
      /hugetlbfs .*pagesize=2M/,
    );
    await expect(cluster.exec('huge', 'fallocate -l 2097152 /v/b')).rejects.toThrow('No space left');
    await eventually(async () => expect((await podStats('huge'))['ephemeral-storage'].usedBytes).toBeLessThan(1 << 20));
    await cluster.kubectl('delete pod/huge');
  });
});

describe.skipIf(skip)('containerd 2 with current runc and crun', () => {
  startNode(() => {
    // Debian's builds of these need a newer glibc than Debian 12 has.
    const prefix = join(dir, 'oci');
    const channel = ['--override-channels', '-c', 'conda-forge'];
    execFileSync('micromamba', ['create', '-qy', '-p', prefix, ...channel, 'runc>=1.2', 'crun>=1.9'], {
      stdio: 'pipe',
    });
    return [wrapCrun(join(prefix, 'bin/crun')), unpackContainerd('forky', dir), join(prefix, 'bin')];
  });

  it('reports the features of its handlers', async () => {
    const { features, runtimeHandlers } = JSON.parse(await cluster.field('node/node-a', '.status'));
    expect(features).toEqual({ supplementalGroupsPolicy: true });
    for (const name of ['', 'crun', 'runc']) {
      const expected = { recursiveReadOnlyMounts: true, userNamespaces: name !== 'crun' };
      expect(runtimeHandlers).toContainEqual({ name, features: expected });
    }
    await createPod(cluster, 'crun', { image }, { runtimeClassName: 'crun', hostUsers: false });
    await cluster.kubectl('wait pod/crun --for=jsonpath={.status.reason}=UserNamespacesNotSupported');
  });

  it('runs pods in user namespaces of their own, with volumes, across a restart of the node', async () => {
    const path = mkdtempSync(join(dir, 'host-'));
    const [mounts, volumes] = mountOf({ hostPath: { path } }, { subPath: 'data' });
    const hostIds = async (pod: string) => {
      const [inside, first, count] = (await cluster.exec(pod, 'cat /proc/self/uid_map'))
        .trim()
        .split(/\s+/)
        .map(Number);
      expect([inside, count]).toEqual([0, 65_536]);
      expect(first).toBeGreaterThanOrEqual(65_536);
      return first;
    };
    for (const name of ['userns-a', 'userns-b']) {
      await run(name, mounts, { ...volumes, hostUsers: false });
      const script = `touch /file /v/${name}; cat /etc/hosts /etc/resolv.conf /var/run/secrets/*/*/token >/dev/termination-log; stat -c %u /bin/busybox /v`;
      expect(await cluster.exec(name, `set -e; ${script}`)).toBe('0\n0\n');
      expect(statSync(join(path, 'data', name)).uid).toBe(0);
    }
    const first = await hostIds('userns-a');
    expect(await hostIds('userns-b')).not.toBe(first);
    await cluster.kubectl(
      `debug userns-a --image=${image} --target=main --container=debug --profile=baseline -- sleep 999`,
    );
    await eventually(async () =>
      expect(await cluster.kubectl('exec userns-a -c debug -- cat /proc/self/uid_map')).toContain(String(first)),
    );
    await cluster.skiff('down', '--timeout=5s');
    await cluster.up();
    expect(await eventually(() => hostIds('userns-a'))).toBe(first);
  });

  it.each([
    ['Enabled', 'Enabled'],
    ['IfPossible', 'Enabled'],
    ['Disabled', 'Disabled'],
  ])('mounts recursiveReadOnly: %s as %s', async (recursiveReadOnly, status) => {
    const name = `rro-${recursiveReadOnly.toLowerCase()}`;
    await run(name, ...mountOf({ hostPath: { path: nestedMount() } }, { readOnly: true, recursiveReadOnly }));
    expect(await cluster.exec(name, 'touch /v/sub/file 2>/dev/null && echo -n Disabled || echo -n Enabled')).toBe(
      status,
    );
    expect(await cluster.field(`pod/${name}`, '.status..volumeMounts[0].recursiveReadOnly')).toBe(status);
  });

  it('applies supplementalGroupsPolicy, and reports the user', async () => {
    const archive = await busyboxImage('example.test/groups:1', undefined, 'extra:x:50:nobody\n');
    expect(await cluster.skiff('image', 'load', archive)).toMatchObject({ code: 0 });
    rmSync(dirname(archive), { recursive: true });
    for (const [supplementalGroupsPolicy, groups] of [
      ['Merge', [7, 50, 65_534]],
      ['Strict', [7, 65_534]],
    ] as const) {
      const name = supplementalGroupsPolicy.toLowerCase();
      const securityContext = { runAsUser: 65_534, supplementalGroups: [7], supplementalGroupsPolicy };
      await run(name, { image: 'example.test/groups:1' }, { securityContext });
      expect(await cluster.exec(name, 'grep Groups /proc/self/status')).toBe(`Groups:\t${groups.join(' ')} \n`);
      const user = JSON.parse(await cluster.field(`pod/${name}`, '.status..user.linux'));
      expect([user.uid, user.gid, new Set(user.supplementalGroups)]).toEqual([65_534, 65_534, new Set(groups)]);
    }
  });
});

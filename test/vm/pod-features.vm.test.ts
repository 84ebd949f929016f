import { beforeAll, expect, test } from 'vitest';
import { BUSYBOX_ARCHIVE, busyboxPod, GuestCluster, idle, KUBELET_CONFIG } from './guest-cluster.ts';
import { GUEST_ADDRESS, NEWER_RUNTIME } from './guest-image.ts';

const cluster = GuestCluster.forTests();
const MIB = 1024 ** 2;

const mounting = (name: string, volume: object, container: object = {}, spec: object = {}) =>
  busyboxPod(
    name,
    { volumeMounts: [{ name: 'data', mountPath: '/data' }], ...container },
    { volumes: [{ name: 'data', ...volume }], ...spec },
  );
const outcome = (pod: string, script: string) => cluster.exec(pod, `(${script}) 2>&1 || true`);

beforeAll(async () => {
  await cluster.writeKubeletConfig({
    memorySwap: { swapBehavior: 'LimitedSwap' },
    podPidsLimit: 100,
    systemReserved: { memory: '200Mi' },
  });
  await cluster.sh(`fallocate -l 256M /swap; chmod 600 /swap; mkswap /swap; swapon /swap; sysctl vm.nr_hugepages=8
    export PATH=${NEWER_RUNTIME}:$PATH
    skiff service install --kubelet-config ${KUBELET_CONFIG}
    skiff image load ${BUSYBOX_ARCHIVE}`);
  await cluster.connect();
});

test('the service runs the containerd 2 that was on PATH when it was installed', async () => {
  expect(await cluster.kubectl('get', 'nodes', '-o', 'wide')).toContain('containerd://2.');
});

test('AppArmor profiles are enforced', async () => {
  const profile = 'profile no-tmp flags=(attach_disconnected) { file, signal, unix, deny /tmp/** w, }';
  await cluster.sh('apparmor_parser -r', profile);
  const confined = (name: string, appArmorProfile: object) =>
    busyboxPod(name, { securityContext: { appArmorProfile } });
  await cluster.apply(confined('missing-profile', { type: 'Localhost', localhostProfile: 'missing' }));
  await cluster.run(
    busyboxPod('default'),
    confined('localhost', { type: 'Localhost', localhostProfile: 'no-tmp' }),
    confined('unconfined', { type: 'Unconfined' }),
  );
  const profileOf = (pod: string) => cluster.exec(pod, 'cat /proc/1/attr/current');
  expect(await profileOf('default')).toBe('cri-containerd.apparmor.d (enforce)');
  expect(await profileOf('localhost')).toBe('no-tmp (enforce)');
  // Debian 13 attaches a profile without rules to /usr/sbin/runc, which containers inherit.
  expect(await profileOf('unconfined')).toBeOneOf(['unconfined', 'runc (unconfined)']);
  expect(await outcome('localhost', 'touch /tmp/file')).toContain('Permission denied');
  const [missing] = (await cluster.pod('missing-profile')).status.containerStatuses ?? [];
  expect(missing?.state?.waiting?.message).toContain('missing');
  await cluster.kubectl('delete', 'pod', 'missing-profile', 'localhost', 'unconfined');
});

test('NFS volumes are mounted with their options, and unmounted without deleting data', async () => {
  await cluster.sh(`mkdir /srv/nfs; echo '/srv/nfs *(rw,no_root_squash,no_subtree_check)' >/etc/exports
    systemctl start nfs-server; echo Y >/proc/fs/nfsd/v4_end_grace || true`);
  const nfs = { server: GUEST_ADDRESS, path: '/srv/nfs' };
  const shared = { storageClassName: '', accessModes: ['ReadWriteMany'] };
  await cluster.apply(
    {
      apiVersion: 'v1',
      kind: 'PersistentVolume',
      metadata: { name: 'nfs' },
      spec: { ...shared, capacity: { storage: '1Gi' }, nfs, mountOptions: ['vers=3', 'nolock'] },
    },
    {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: 'nfs' },
      spec: { ...shared, resources: { requests: { storage: '1Gi' } } },
    },
  );
  await cluster.run(
    mounting('nfs-writer', { persistentVolumeClaim: { claimName: 'nfs' } }),
    mounting('nfs-reader', { nfs: { ...nfs, readOnly: true } }),
  );
  expect(await cluster.exec('nfs-writer', 'echo shared >/data/file; grep " /data " /proc/mounts')).toContain('vers=3');
  expect(await cluster.exec('nfs-reader', 'cat /data/file')).toBe('shared');
  expect(await outcome('nfs-reader', 'touch /data/other')).toContain('Read-only file system');
  await cluster.kubectl('delete', 'pod', 'nfs-writer', 'nfs-reader');
  expect(await cluster.sh('cat /srv/nfs/file; findmnt -n -t nfs,nfs4 || true')).toBe('shared');
});

test('SCTP reaches a pod through a cluster IP and a node port, and NetworkPolicy applies to it', async () => {
  // busybox has no SCTP, so the pods run the guest's socat.
  const withSocat = (name: string, script: string) =>
    mounting(
      name,
      { hostPath: { path: '/' } },
      { command: ['sh', '-c', script] },
      { terminationGracePeriodSeconds: 1 },
    );
  const ports = [{ protocol: 'SCTP', port: 9000, nodePort: 30900 }];
  await cluster.sh('modprobe sctp');
  await cluster.apply({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'sctp' },
    spec: { type: 'NodePort', selector: { app: 'sctp-server' }, ports },
  });
  await cluster.run(
    withSocat('sctp-server', "exec chroot /data socat SCTP4-LISTEN:9000,fork SYSTEM:'echo hello; sleep 2'"),
    withSocat('sctp-client', idle()),
  );
  const clusterIP = await cluster.kubectl('get', 'service', 'sctp', '-o', 'jsonpath={.spec.clusterIP}');
  const fromPod = () => outcome('sctp-client', `chroot /data socat -u SCTP4:${clusterIP}:9000,connect-timeout=10 -`);
  await expect.poll(fromPod).toBe('hello');
  expect(await cluster.sh(`socat -u SCTP4:${GUEST_ADDRESS}:30900,connect-timeout=10 -`)).toBe('hello');

  const allow = (protocol: string) =>
    cluster.apply({
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: { name: 'sctp' },
      spec: { podSelector: { matchLabels: { app: 'sctp-server' } }, ingress: [{ ports: [{ protocol, port: 9000 }] }] },
    });
  await allow('TCP');
  await expect.poll(fromPod).toContain('timed out');
  await allow('SCTP');
  await expect.poll(fromPod).toBe('hello');
  await cluster.kubectl('delete', 'pod', 'sctp-server', 'sctp-client');
});

test("root of a user namespace is not the host's root, and owns its volumes", async () => {
  await cluster.run(mounting('userns', { emptyDir: {} }, {}, { hostUsers: false }));
  const [inside, outside, count] = (await cluster.exec('userns', 'cat /proc/self/uid_map')).split(/\s+/).map(Number);
  expect([inside, count]).toEqual([0, 65_536]);
  expect(outside).toBeGreaterThanOrEqual(65_536);
  const owners = 'touch /data/file; stat -Lc %u /data/file /var/run/secrets/kubernetes.io/serviceaccount/token';
  expect(await cluster.exec('userns', owners)).toBe('0\n0');
});

test("a corrupted record of a pod's host IDs is restored from its sandbox", async () => {
  const uidMap = () => cluster.exec('userns', 'cat /proc/self/uid_map');
  const before = await uidMap();
  const record = `/var/lib/skiff/agent/kubelet/pods/${(await cluster.pod('userns')).metadata.uid}/userns`;
  await cluster.sh(`truncate -s 4 ${record}; systemctl restart skiff-agent`);
  await expect
    .poll(() => cluster.kubectl('get', 'events', '--field-selector=reason=CheckpointCorrupted'))
    .toContain("userns is corrupted; restored from the pod's sandbox");
  await cluster.sh(`kill $(cat /sys/fs/cgroup${await cluster.cgroupOf('userns')}/cgroup.procs)`);
  await expect
    .poll(async () => (await cluster.pod('userns')).status.containerStatuses)
    .toMatchObject([{ restartCount: 1, ready: true }]);
  expect(await uidMap()).toBe(before);
  await cluster.kubectl('delete', 'pod', 'userns');
});

test('a recursive read-only mount covers the mounts below it', async () => {
  await cluster.sh('mkdir -p /srv/tree/below; mount -t tmpfs tmpfs /srv/tree/below');
  const volumeMounts = [
    { name: 'data', mountPath: '/plain', readOnly: true, recursiveReadOnly: 'Disabled' },
    { name: 'data', mountPath: '/recursive', readOnly: true, recursiveReadOnly: 'Enabled' },
  ];
  await cluster.run(mounting('rro', { hostPath: { path: '/srv/tree' } }, { volumeMounts }));
  expect(await outcome('rro', 'touch /plain/below/file')).toBe('');
  expect(await outcome('rro', 'touch /recursive/below/file')).toContain('Read-only file system');
  await cluster.kubectl('delete', 'pod', 'rro');
});

test('LimitedSwap lets only Burstable containers swap', async () => {
  const resources = { requests: { memory: '300Mi' }, limits: { memory: '400Mi' } };
  const command = ['sh', '-c', `held=$(yes | head -c 2000000); ${idle()}`];
  await cluster.run(busyboxPod('swapping', { command, resources }));
  const read = async (pod: string, file: string) => Number(await cluster.exec(pod, `cat /sys/fs/cgroup/${file}`));
  // A tenth of the guest's memory, so a tenth of its swap.
  expect(Math.round((await read('swapping', 'memory.swap.max')) / MIB)).toBeOneOf([25, 26]);
  expect(await read('default', 'memory.swap.max')).toBe(0);
  await cluster.sh(`echo 8M >/sys/fs/cgroup${await cluster.cgroupOf('swapping')}/memory.reclaim || true`);
  expect(await read('swapping', 'memory.swap.current')).toBeGreaterThan(0);
  await cluster.kubectl('delete', 'pod', 'swapping');
});

test('huge pages are limited to what the container asked for', async () => {
  const resources = { limits: { 'hugepages-2Mi': '4Mi', memory: '64Mi' } };
  await cluster.run(mounting('huge', { emptyDir: { medium: 'HugePages' } }, { resources }));
  await cluster.sh('systemctl daemon-reload');
  expect(await cluster.exec('huge', 'cat /sys/fs/cgroup/hugetlb.2MB.max')).toBe(String(4 * MIB));
  expect(await outcome('huge', 'fallocate -l 4M /data/fits')).toBe('');
  expect(await outcome('huge', 'fallocate -l 2M /data/too-much')).toContain('No space left');
  await cluster.kubectl('delete', 'pod', 'huge');
});

test("the limits of the pods' slices survive a daemon-reload", async () => {
  await cluster.sh('systemctl daemon-reload');
  const kubepods = '/sys/fs/cgroup/skiff.slice/skiff-kubepods.slice';
  expect(await cluster.sh(`cat ${kubepods}/*besteffort.slice/*pod*.slice/pids.max | sort -u`)).toBe('100');
  const capacity = 1024 * Number(await cluster.sh("awk '/MemTotal/ { print $2 }' /proc/meminfo"));
  expect(await cluster.sh(`cat ${kubepods}/memory.max`)).toBe(String(capacity - 200 * MIB));
});

test('crun runs a pod of its RuntimeClass, with limits and statistics', async () => {
  await cluster.apply({
    apiVersion: 'node.k8s.io/v1',
    kind: 'RuntimeClass',
    metadata: { name: 'crun' },
    handler: 'crun',
  });
  await cluster.run(busyboxPod('crun', { resources: { limits: { memory: '64Mi' } } }, { runtimeClassName: 'crun' }));
  expect(await cluster.exec('crun', 'cat /sys/fs/cgroup/memory.max')).toBe(String(64 * MIB));
  const metrics = await cluster.kubectl('get', '--raw', '/api/v1/nodes/guest/proxy/metrics/resource');
  expect(metrics).toMatch(/^container_memory_working_set_bytes\{.*pod="crun"\} [1-9]/m);
});

test('reset removes the pods of both runtimes', async () => {
  await cluster.sh('skiff reset --yes');
  expect(await cluster.leftovers()).toBe('');
});

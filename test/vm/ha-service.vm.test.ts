import { expect, test } from 'vitest';
import { minorAfter, versionInPack } from '../support/hosts/upgrade-hosts.ts';
import { BUSYBOX_ARCHIVE, busyboxPod, GuestCluster, idle } from './guest-cluster.ts';
import { expectNoLossInPowerCut, stopWriteback } from './power-cut.ts';

const cluster = GuestCluster.forTests();
const container = async () => (await cluster.pod('data')).status.containerStatuses?.[0];
const unitStates = () => cluster.sh('systemctl is-active skiff-server skiff-agent');
const mebibytes = async () => Number(await cluster.exec('data', "df -Pm /data | awk 'NR == 2 { print $2 }'"));
const fill = 'dd if=/dev/zero of=/data/big bs=1M count=70';
const readThroughService = () => cluster.exec('data', 'timeout 20 wget -qO- http://data/file');

test('up --ha --service leaves the server and the agent to systemd, with one etcd', async () => {
  await stopWriteback(cluster);
  await cluster.sh(`skiff up --ha --service; skiff image load ${BUSYBOX_ARCHIVE}`);
  await cluster.guest.attempt('loginctl terminate-user root; sleep 60');
  await cluster.connect();
  expect(await unitStates()).toBe('active\nactive');
  expect(await cluster.sh('systemctl is-enabled skiff-server skiff-agent')).toBe('enabled\nenabled');
  expect(await cluster.sh('pgrep -cx etcd')).toBe('1');
});

test('a sized volume with ext4 grows under a running pod', async () => {
  const spec = {
    storageClassName: 'sized',
    accessModes: ['ReadWriteOnce'],
    resources: { requests: { storage: '64Mi' } },
  };
  await cluster.apply(
    { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'data' }, spec },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'data' },
      spec: { selector: { app: 'data' }, ports: [{ port: 80 }] },
    },
  );
  await cluster.run(
    busyboxPod(
      'data',
      { command: ['sh', '-c', `httpd -h /data; ${idle()}`], volumeMounts: [{ name: 'data', mountPath: '/data' }] },
      { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] },
    ),
  );
  const before = await container();
  expect(
    await cluster.exec('data', "echo kept >/data/file; sync /data/file /data; grep ' /data ' /proc/mounts"),
  ).toMatch(/^\/dev\/loop\d+ \/data ext4 /);
  await expect(cluster.exec('data', fill)).rejects.toThrow('No space left');
  expect(await mebibytes()).toBeLessThan(64);

  await cluster.kubectl('patch', 'pvc', 'data', '-p', '{"spec":{"resources":{"requests":{"storage":"256Mi"}}}}');
  await cluster.kubectl('wait', '--for=jsonpath={.status.capacity.storage}=256Mi', '--timeout=600s', 'pvc/data');
  expect(await mebibytes()).toSatisfy((size: number) => size > 200 && size < 256);
  expect(await cluster.exec('data', `${fill}; wc -c </data/big; rm /data/big; cat /data/file`)).toBe(
    `${70 * 2 ** 20}\nkept`,
  );
  expect(await container()).toMatchObject({ containerID: before?.containerID, restartCount: 0 });
});

const next = minorAfter(1);
const versions = async () => [
  /skiff (.*)\)/.exec(await cluster.kubectl('get', '--raw', '/version'))?.[1],
  (await cluster.kubectl('get', 'node', 'guest', '-o', 'jsonpath={..skiff\\.dev/agent-version}')).split('+')[0],
];

test('up with a newer build restarts the units, but not containers, containerd or etcd', async () => {
  const before = await container();
  const pids = await cluster.sh("pgrep -x 'containerd|etcd|httpd'");
  await cluster.sh(`mount -o remount,rw /opt/skiff; cd $(dirname $(realpath /usr/local/bin/skiff))
    sed -i 's/${versionInPack()}/${versionInPack(next)}/' skiff.pack
    mount -o remount,ro /opt/skiff`);
  expect(await cluster.sh('skiff up')).toMatch(new RegExp(`Skiff ${next}\\S* runs in place of`));
  expect(await versions()).toEqual([next, next]);
  expect(await unitStates()).toBe('active\nactive');
  for (const unit of ['skiff-server', 'skiff-agent'])
    expect(await cluster.sh(`ps -ww -o args= -p $(systemctl show -P MainPID ${unit})`)).toContain(`/builds/${next}-`);
  expect(await readThroughService()).toBe('kept');
  expect(await container()).toMatchObject({ containerID: before?.containerID, restartCount: 0, ready: true });
  expect(await cluster.sh("pgrep -x 'containerd|etcd|httpd'")).toBe(pids);
});

test('a power cut loses no acknowledged write of etcd, and the newer build and the grown volume return by themselves', async () => {
  await expectNoLossInPowerCut(cluster);
  await expect.poll(readThroughService).toBe('kept');
  expect(await mebibytes()).toBeGreaterThan(200);
  expect(await versions()).toEqual([next, next]);
  expect(await cluster.sh('pgrep -cx etcd')).toBe('1');
});

test('reset leaves no unit, etcd or loop device', async () => {
  await cluster.sh('skiff reset --yes');
  await expect.poll(() => cluster.leftovers()).toBe('');
  expect(await cluster.sh('losetup --list; pgrep -ax etcd || true')).toBe('');
});

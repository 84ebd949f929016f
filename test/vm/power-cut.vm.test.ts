import { expect, test } from 'vitest';
import { echoPod, echoService } from '../e2e/network-pods.ts';
import { BUSYBOX_ARCHIVE, busyboxPod, GuestCluster } from './guest-cluster.ts';

const cluster = GuestCluster.forTests();
const askEcho = () => cluster.exec('client', 'timeout 20 wget -qO- http://echo/cgi-bin/who');

/** From now on, file data reaches the disk only when a program asks for it. */
const stopWriteback = () =>
  cluster.sh(`sync; mount -o remount,noauto_da_alloc /
    sysctl -qw vm.dirty_writeback_centisecs=0 vm.dirty_background_ratio=80 vm.dirty_ratio=90`);

/** Resets the machine while clients create ConfigMaps, runs `skiff up`, and compares the cluster with the acknowledgements. */
async function expectNoLossInPowerCut(): Promise<void> {
  const acknowledged: string[] = [];
  let failures = 0;
  const write = async (writer: string) => {
    for (let batch = 0; failures === 0; batch++) {
      const objects = Array.from({ length: 10 }, (_, i) => `${writer}-${batch}-${i}`).map((name) => ({
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: { name },
        data: { value: name },
      }));
      const output = await cluster.apply(...objects).catch((error: unknown) => {
        failures++;
        return String(error);
      });
      for (const [, name] of output.matchAll(/configmap\/(\S+) serverside-applied/g))
        acknowledged.push(`${name}=${name}`);
    }
  };
  const writers = Promise.all(['a', 'b', 'c'].map(write));
  await expect.poll(() => acknowledged.length).toBeGreaterThan(50);
  expect(failures).toBe(0);
  await cluster.guest.reboot('echo unsynced >/root/control; echo b >/proc/sysrq-trigger');
  await writers;
  expect(await cluster.sh('cat /root/control 2>/dev/null || true')).toBe('');

  await cluster.sh('skiff up');
  await cluster.connect();
  const template = 'jsonpath={range .items[*]}{.metadata.name}={.data.value} {end}';
  const stored = new Set((await cluster.kubectl('get', 'configmaps', '-o', template)).split(' '));
  expect(acknowledged.filter((entry) => !stored.has(entry))).toEqual([]);
}

test("the kernel's WireGuard encrypts the traffic between two nodes", async () => {
  await stopWriteback();
  await cluster.sh(`skiff up --nodes 2 --pod-routing wireguard; skiff image load ${BUSYBOX_ARCHIVE}`);
  await cluster.connect();
  await cluster.apply(echoService('echo'));
  await cluster.run(echoPod('echo', 'guest-2'), busyboxPod('client', {}, { nodeName: 'guest' }));
  await expect.poll(askEcho).toMatch(/^echo /);
  expect(await cluster.sh('ip -brief link show type wireguard')).toMatch(/^skiffwg0 /);

  await cluster.sh(`for link in skiffbr skiffwg0; do
      tcpdump -i $link -nlA --immediate-mode -Z root not tcp port 6443 </dev/null >/run/$link.txt 2>/run/$link.log &
      until grep -qs listening /run/$link.log; do sleep 1; done
    done`);
  expect(await askEcho()).toMatch(/^echo /);
  const otherHost = 'timeout 20 wget -qO- http://10.200.0.2:10256/healthz';
  expect(await cluster.exec('client', otherHost)).toContain('lastUpdated');
  await expect.poll(() => cluster.sh('cat /run/skiffwg0.txt')).toMatch(/GET \/cgi-bin\/who[\s\S]*GET \/healthz/);
  const underlay = await cluster.sh('cat /run/skiffbr.txt');
  expect(underlay).toContain('10.200.0.1.51871 > 10.200.0.2.51871');
  expect(underlay).not.toMatch(/GET |10\.244\./);
});

test('a power cut loses no acknowledged write of the embedded store, and the pods return', async () => {
  await expectNoLossInPowerCut();
  await expect.poll(askEcho).toMatch(/^echo /);
});

test('a power cut loses no acknowledged write of the supervised etcd', async () => {
  await cluster.sh('skiff reset --yes');
  await stopWriteback();
  await cluster.sh('skiff up --ha');
  await cluster.connect();
  await expectNoLossInPowerCut();
  expect(await cluster.sh('pgrep -cx etcd')).toBe('1');
});

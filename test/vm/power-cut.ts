import { expect } from 'vitest';
import type { GuestCluster } from './guest-cluster.ts';

/** From now on, file data reaches the disk only when a program asks for it. */
export const stopWriteback = (cluster: GuestCluster) =>
  cluster.sh(`sync; mount -o remount,noauto_da_alloc /
    sysctl -qw vm.dirty_writeback_centisecs=0 vm.dirty_background_ratio=80 vm.dirty_ratio=90`);

/** Resets the machine while clients create ConfigMaps, runs `start`, and compares the cluster with the acknowledgements. */
export async function expectNoLossInPowerCut(cluster: GuestCluster, start?: string): Promise<void> {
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
  // The control: two files on the store's file system, older than the last 50 acknowledged writes.
  await cluster.sh('cd /var/tmp; rm -f synced unsynced; echo kept >synced; echo lost >unsynced; sync synced .');
  const before = acknowledged.length;
  await expect.poll(() => acknowledged.length).toBeGreaterThan(before + 50);
  expect(failures).toBe(0);
  await cluster.guest.reboot('echo b >/proc/sysrq-trigger');
  await writers;
  expect(await cluster.sh('cd /var/tmp; grep -H "" synced unsynced')).toBe('synced:kept');

  if (start) await cluster.sh(start);
  await cluster.connect();
  const template = 'jsonpath={range .items[*]}{.metadata.name}={.data.value} {end}';
  const stored = new Set((await cluster.kubectl('get', 'configmaps', '-o', template)).split(' '));
  console.log(`${acknowledged.length} writes were acknowledged before the power cut`);
  expect(acknowledged.filter((entry) => !stored.has(entry))).toEqual([]);
}

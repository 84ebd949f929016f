import { expect, test } from 'vitest';
import { arm64Image } from './arm64-image.ts';
import { BUSYBOX_ARCHIVE, busyboxPod, GuestCluster } from './guest-cluster.ts';
import { GUEST_ADDRESS } from './guest-image.ts';

const cluster = GuestCluster.forTests(arm64Image);
const web = (apiVersion: string, kind: string, spec: object) => ({ apiVersion, kind, metadata: { name: 'web' }, spec });

test('a pod with a volume runs on arm64 with 16K pages', async () => {
  expect(await cluster.sh('uname -m; getconf PAGESIZE')).toBe('aarch64\n16384');
  await cluster.sh(`skiff up; skiff image load ${BUSYBOX_ARCHIVE}`);
  await cluster.connect();
  await cluster.apply(
    web('v1', 'PersistentVolumeClaim', {
      accessModes: ['ReadWriteOnce'],
      resources: { requests: { storage: '32Mi' } },
    }),
  );
  const server = { command: ['httpd', '-f', '-h', '/www'], volumeMounts: [{ name: 'www', mountPath: '/www' }] };
  const volumes = [{ name: 'www', persistentVolumeClaim: { claimName: 'web' } }];
  await cluster.run(busyboxPod('web', server, { volumes, terminationGracePeriodSeconds: 1 }));
  expect(await cluster.exec('web', 'uname -m | tee /www/index.html')).toBe('aarch64');
});

test('a Service answers under its DNS name, and through an Ingress', async () => {
  await cluster.apply(
    web('v1', 'Service', { selector: { app: 'web' }, ports: [{ port: 80 }] }),
    web('networking.k8s.io/v1', 'Ingress', { defaultBackend: { service: { name: 'web', port: { number: 80 } } } }),
  );
  await expect.poll(() => cluster.exec('web', 'wget -qO- web.default.svc.cluster.local')).toBe('aarch64');
  await expect.poll(() => cluster.sh(`curl -sSf ${GUEST_ADDRESS}`)).toBe('aarch64');
});

test('a backup of the running cluster brings back the pod and its volume', async () => {
  await cluster.sh(`skiff backup --volumes backup.tar.gz; skiff reset --yes
    skiff restore backup.tar.gz; skiff up; skiff image load ${BUSYBOX_ARCHIVE}`);
  await cluster.connect();
  await expect.poll(() => cluster.exec('web', 'cat /www/index.html')).toBe('aarch64');
});

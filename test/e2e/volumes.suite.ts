import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { TestDriver } from '../../src/node/kubelet/volumes/csi/driver.testing.ts';
import { eventually } from '../support/eventually.ts';
import type { BorrowCluster } from '../support/hosts/shared-cluster.ts';
import type { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';

/** Runs as its own user. Each start appends a line to the volume and prints all lines. */
const statefulSet = {
  apiVersion: 'apps/v1',
  kind: 'StatefulSet',
  metadata: { name: 'db', namespace: 'default' },
  spec: {
    serviceName: 'db',
    replicas: 2,
    selector: { matchLabels: { app: 'db' } },
    template: {
      metadata: { labels: { app: 'db' } },
      spec: {
        terminationGracePeriodSeconds: 0,
        securityContext: { runAsUser: 1000, fsGroup: 2000 },
        containers: [
          {
            name: 'db',
            image: busyboxImageName,
            command: ['sh', '-c', 'echo "start of $HOSTNAME" >> /data/log && cat /data/log && exec sleep 3600'],
            volumeMounts: [{ name: 'data', mountPath: '/data' }],
          },
        ],
      },
    },
    volumeClaimTemplates: [
      {
        metadata: { name: 'data' },
        spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
      },
    ],
  },
};

/** A volume of a CSI driver, its claim and a pod that shows what is in it. */
const withDriver = [
  {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'CSIDriver',
    metadata: { name: 'colors.example.com' },
    spec: { attachRequired: true },
  },
  {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: 'red' },
    spec: {
      capacity: { storage: '1Gi' },
      accessModes: ['ReadWriteOnce'],
      storageClassName: 'colors',
      csi: { driver: 'colors.example.com', volumeHandle: 'no-1', volumeAttributes: { color: 'red' } },
    },
  },
  {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'color', namespace: 'default' },
    spec: { accessModes: ['ReadWriteOnce'], storageClassName: 'colors', resources: { requests: { storage: '1Gi' } } },
  },
  {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'painter', namespace: 'default' },
    spec: {
      terminationGracePeriodSeconds: 0,
      containers: [
        {
          name: 'main',
          image: busyboxImageName,
          command: ['sh', '-c', 'cat /data/color && exec sleep 3600'],
          volumeMounts: [{ name: 'data', mountPath: '/data' }],
        },
      ],
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'color' } }],
    },
  },
];

export function volumesSuite(borrow: BorrowCluster): void {
  let cluster: SkiffCluster;
  beforeAll(async () => {
    cluster = await borrow();
  });

  const directories = () => {
    const path = join(cluster.dataDir, 'volumes');
    return existsSync(path) ? readdirSync(path).sort() : [];
  };

  it('has a default StorageClass', async () => {
    expect(await cluster.kubectl(['get', 'storageclass', 'standard', '--no-headers'])).toMatch(
      /^standard \(default\)\s+skiff\.dev\/local-path\s+Delete\s+WaitForFirstConsumer\s+true/,
    );
  });

  it('gives each pod of a StatefulSet data that outlives the pod', async () => {
    await cluster.apply(statefulSet);
    await cluster.kubectl(['rollout', 'status', 'statefulset/db', '--timeout=90s']);
    const claims = await cluster.kubectl([
      'get',
      'pvc',
      '-o',
      'jsonpath={range .items[*]}{.spec.volumeName}{"\\n"}{end}',
    ]);
    expect(directories()).toEqual(claims.trim().split('\n').sort());
    await cluster.kubectl(['delete', 'pod', 'db-0']);
    await eventually(async () => {
      expect(await cluster.kubectl(['logs', 'db-0'])).toBe('start of db-0\nstart of db-0\n');
    });
  });

  it('deletes the data with the claim, once no pod uses it', async () => {
    await cluster.kubectl(['delete', 'pvc', 'data-db-0', 'data-db-1', '--wait=false']);
    expect(directories()).toHaveLength(2);
    await cluster.kubectl(['delete', 'statefulset', 'db']);
    await eventually(async () => {
      expect(directories()).toEqual([]);
      expect(await cluster.kubectl(['get', 'pv,pvc', '--ignore-not-found'])).toBe('');
    });
  });

  it('mounts volumes of a CSI driver once they are attached', async () => {
    const driver = new TestDriver({
      name: 'colors.example.com',
      capabilities: ['STAGE_UNSTAGE_VOLUME'],
      does(method, { targetPath, volumeContext }) {
        if (method === 'unpublish') rmSync(targetPath as string, { recursive: true });
        if (method !== 'publish') return;
        mkdirSync(targetPath as string);
        writeFileSync(join(targetPath as string, 'color'), `${(volumeContext as { color: string }).color}\n`);
      },
    });
    try {
      await driver.listen(join(cluster.dataDir, 'agent', 'kubelet', 'plugins_registry', 'colors.sock'));
      for (const manifest of withDriver) await cluster.apply(manifest);
      // Acts as the driver's external-attacher.
      await eventually(async () => {
        const attachment = (await cluster.kubectl(['get', 'volumeattachments', '-o', 'name'])).trim();
        const patch = ['--subresource=status', '--type=merge', '-p', '{"status":{"attached":true}}'];
        await cluster.kubectl(['patch', attachment, ...patch]);
      });
      await eventually(async () => expect(await cluster.kubectl(['logs', 'painter'])).toBe('red\n'));
      await cluster.kubectl(['delete', 'pod', 'painter']);
      await eventually(async () => {
        expect(driver.calls.map(({ method }) => method)).toEqual(['stage', 'publish', 'unpublish', 'unstage']);
        expect(await cluster.kubectl(['get', 'volumeattachments', '-o', 'name'])).toBe('');
      });
    } finally {
      driver.close();
    }
  });
}

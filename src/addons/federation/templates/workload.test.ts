import { expect, test } from 'vitest';
import { hasVolumes } from './workload.ts';

const hostPath = { path: '/data' };

test.for([
  ['Deployment', { hostPath }, false, true],
  ['Deployment', { hostPath }, true, false],
  ['Deployment', { hostPath: { ...hostPath, type: 'Socket' } }, false, false],
  ['DaemonSet', { hostPath }, false, false],
  ['Deployment', { nfs: { server: 'nas', path: '/' } }, false, true],
  ['Deployment', { nfs: { server: 'nas', path: '/', readOnly: true } }, false, false],
  ['Deployment', { emptyDir: {} }, false, false],
  ['Deployment', { csi: { driver: 'secrets' } }, false, false],
  ['DaemonSet', { persistentVolumeClaim: { claimName: 'data' } }, true, true],
] as const)('a %s with the volume %j, mounted with readOnly %s, is pinned: %s', ([kind, source, readOnly, pinned]) => {
  const containers = [{ name: 'main', volumeMounts: [{ name: 'v', mountPath: '/v', readOnly }] }];
  const object = {
    apiVersion: 'apps/v1',
    kind,
    metadata: { name: 'app', uid: '1', resourceVersion: '1', creationTimestamp: '2026-01-01T00:00:00Z' },
    spec: { template: { spec: { containers, volumes: [{ name: 'v', ...source }] } } },
  };
  expect(hasVolumes(`apps/${kind}`, object)).toBe(pinned);
});

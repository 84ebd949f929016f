// Manifests that releases 0.2.0 and later accept, for the tests of their data.
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';

export const podWithClaim = (name: string, storageClass: string, more = ''): string => `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: ${name}}
spec: {storageClassName: ${storageClass}, accessModes: [ReadWriteOnce], resources: {requests: {storage: 64Mi}}, ${more}}
---
apiVersion: v1
kind: Pod
metadata: {name: ${name}}
spec:
  terminationGracePeriodSeconds: 1
  containers: [{name: main, image: "${busyboxImageName}", command: [sleep, "9999"], volumeMounts: [{name: data, mountPath: /data}]}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: ${name}}}]`;

export const snapshotOfSized = `
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshot
metadata: {name: saved}
spec: {source: {persistentVolumeClaimName: sized}}`;
export const fromSnapshot = 'dataSource: {apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: saved}';
